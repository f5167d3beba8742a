// From a tag or a digest to the image for one architecture. Every document that a digest names is verified.
import { hash } from "node:crypto";
import { buffer } from "node:stream/consumers";
import { RegistryError } from "../errors.ts";
import { isDigest } from "./reference.ts";
import { documentBytesMax, type Blob, type RegistrySession } from "./session.ts";
import { fieldsIn, type Fields } from "./transport.ts";

interface Document extends Blob {
  readonly content: Buffer;
}

/** A registry or an archive. */
interface DocumentSource extends Pick<RegistrySession, "manifest"> {
  blob(blob: Blob): AsyncIterable<Uint8Array>;
}

export interface ResolvedImage {
  /** Of what the name refers to, which is an index if the image has several platforms. */
  readonly digest: string;
  readonly mediaType: string;
  readonly manifest: Document;
  readonly config: Document;
  readonly layers: readonly (Blob & { readonly diffId: string })[];
}

const ociManifest = "application/vnd.oci.image.manifest.v1+json";
const dockerManifest = "application/vnd.docker.distribution.manifest.v2+json";
const mediaTypes = [
  "application/vnd.oci.image.index.v1+json",
  "application/vnd.docker.distribution.manifest.list.v2+json",
  ociManifest,
  dockerManifest,
];
const indexDepthMax = 4;
const layersMax = 1_024;

/** What `resolveImage` would find, without a download. Undefined if the registry does not tell. */
export function currentDigest(session: RegistrySession, version: string): Promise<string | undefined> {
  return session.digestOf(version, mediaTypes);
}

/** @param architecture as Go names it. @throws RegistryError */
export async function resolveImage(
  session: DocumentSource,
  { version, architecture }: { readonly version: string; readonly architecture: string },
): Promise<ResolvedImage> {
  const top = await readManifest(session, version);
  let manifest = top;
  for (let depth = 0; depth < indexDepthMax && "manifests" in manifest.fields; depth += 1)
    manifest = await readManifest(session, entryFor(manifest.fields, architecture).digest);
  const configBlob = blobOf(manifest.fields["config"]);
  const blobs = listOf(manifest.fields["layers"]).map(blobOf);
  if (configBlob.size > documentBytesMax || blobs.length > layersMax) throw unsupported();
  const content = await buffer(session.blob(configBlob));
  const diffIds = listOf(fieldsOf(fieldsIn(content, "the image's configuration")["rootfs"])["diff_ids"]);
  if (diffIds.length !== blobs.length || !diffIds.every(isDigest)) throw unsupported();
  return {
    digest: top.digest,
    mediaType: manifest.fields["mediaType"] === dockerManifest ? dockerManifest : ociManifest,
    manifest,
    config: { ...configBlob, content },
    layers: blobs.map((blob, index) => ({ ...blob, diffId: diffIds[index] ?? "" })),
  };
}

async function readManifest(session: DocumentSource, version: string): Promise<Document & { fields: Fields }> {
  const content = await session.manifest(version, mediaTypes);
  const digest = `sha256:${hash("sha256", content)}`;
  if (isDigest(version) && digest !== version)
    throw new RegistryError("invalid", `the manifest ${version} does not match its digest`);
  return { digest, size: content.length, content, fields: fieldsIn(content, "the manifest") };
}

/** Prefers the variant that every processor of the architecture runs. */
function entryFor(index: Fields, architecture: string): Blob {
  const entries = listOf(index["manifests"]).map(fieldsOf);
  const platformOf = (entry: Fields): Fields => fieldsOf(entry["platform"]);
  const matching = entries.filter(
    (entry) => platformOf(entry)["os"] === "linux" && platformOf(entry)["architecture"] === architecture,
  );
  const baselines: readonly unknown[] = [undefined, "", "v1", "v8"];
  const entry =
    matching.find((candidate) => baselines.includes(platformOf(candidate)["variant"])) ??
    matching[0] ??
    entries.find((candidate) => candidate["platform"] === undefined);
  if (entry === undefined) throw new RegistryError("invalid", `no matching manifest for linux/${architecture}`);
  return blobOf(entry);
}

function blobOf(descriptor: unknown): Blob {
  const { digest, size } = fieldsOf(descriptor);
  if (!isDigest(digest) || typeof size !== "number" || !Number.isSafeInteger(size) || size <= 0) throw unsupported();
  return { digest, size };
}

function fieldsOf(value: unknown): Fields {
  return Object(value) as Fields;
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

function unsupported(): RegistryError {
  return new RegistryError("invalid", "it is no valid OCI or Docker schema 2 image; push it with a current tool");
}
