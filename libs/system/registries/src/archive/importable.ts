// Completes an OCI archive of buildah, podman or skopeo. Docker's own store needs a manifest.json, and containerd keeps a
// name such as `app:1` as it is, while pods look for `docker.io/library/app:1`. Of two entries with one name, the last counts.
import { Readable } from "node:stream";
import * as z from "zod/mini";
import { RegistryError } from "../errors.ts";
import { resolveImage } from "../pull/manifests.ts";
import { isDigest, parseReference } from "../pull/reference.ts";
import { appended, blockBytes } from "./append.ts";
import { dockerEntry, jsonEntry, pathOf, tarStream } from "./write.ts";

interface Target {
  readonly format: "docker" | "oci";
  /** As Go names it. */
  readonly architecture: string;
}

const descriptorSchema = z.looseObject({
  digest: z.string(),
  annotations: z.optional(z.record(z.string(), z.string())),
  platform: z.optional(z.looseObject({ architecture: z.string() })),
});
const indexSchema = z.looseObject({ manifests: z.array(descriptorSchema) });
type Descriptor = z.infer<typeof descriptorSchema>;
type Documents = ReadonlyMap<string, Buffer>;

const nameAnnotation = "io.containerd.image.name";
/** An archive with more JSON than this stays as it is. */
const documentsBytesMax = 64 * 2 ** 20;

/** Takes an uncompressed archive. One from `docker save` stays as it is. */
export function importable(archive: AsyncIterable<Uint8Array>, target: Target): AsyncGenerator<Uint8Array> {
  const documents = new Map<string, Buffer>();
  let documentsBytes = 0;
  let hasDockerManifest = false;
  return appended(archive, {
    visit(name, content) {
      hasDockerManifest ||= name === "manifest.json";
      if (content === undefined || !/^\s*\{/.test(content.toString("latin1", 0, 16))) return;
      documentsBytes += blockBytes + content.length;
      if (documentsBytes <= documentsBytesMax) documents.set(name, content);
      else documents.clear();
    },
    async *entries() {
      const content = documents.get("index.json");
      if (hasDockerManifest || content === undefined) return;
      const index = indexSchema.safeParse(JSON.parse(String(content))).data;
      if (index === undefined) return;
      const images = target.format === "oci" ? [] : await dockerEntries(index.manifests, documents, target);
      yield* tarStream([
        jsonEntry("index.json", { ...index, manifests: index.manifests.map(withFullName) }),
        ...(images.length > 0 ? [jsonEntry("manifest.json", images)] : []),
      ]);
    },
  });
}

function withFullName(descriptor: Descriptor): Descriptor {
  const name = fullNameOf(descriptor);
  if (name === undefined) return descriptor;
  return { ...descriptor, annotations: { ...descriptor.annotations, [nameAnnotation]: name } };
}

function fullNameOf({ annotations = {} }: Descriptor): string | undefined {
  const refName = annotations["org.opencontainers.image.ref.name"] ?? "";
  // A single word there is only a tag.
  const reference = parseReference(annotations[nameAnnotation] ?? (/[/:]/.test(refName) ? refName : ""));
  if (reference === undefined) return undefined;
  const { host, repository, version } = reference;
  return `${host}/${repository}${isDigest(version) ? "@" : ":"}${version}`;
}

/** Leaves out what is no image for this architecture, such as a signature. */
async function dockerEntries(
  descriptors: readonly Descriptor[],
  documents: Documents,
  { architecture }: Target,
): Promise<object[]> {
  const read = (digest: string): Buffer => {
    const content = documents.get(pathOf({ digest }));
    if (content === undefined) throw new RegistryError("invalid", `the archive lacks ${digest}`);
    return content;
  };
  const source = {
    manifest: (digest: string) => Promise.resolve(read(digest)),
    blob: ({ digest }: { readonly digest: string }) => Readable.from([read(digest)]),
  };
  const entries = [];
  for (const descriptor of descriptors) {
    if ((descriptor.platform?.architecture ?? architecture) !== architecture) continue;
    const name = fullNameOf(descriptor);
    const tags = name === undefined || name.includes("@") ? [] : [name];
    try {
      entries.push(dockerEntry(await resolveImage(source, { version: descriptor.digest, architecture }), tags));
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error;
    }
  }
  return entries;
}
