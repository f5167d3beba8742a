// An image as a tar stream, whose layers are downloaded while the runtime reads it. The names come last, so an archive
// that breaks off names nothing.
import { pipeline } from "node:stream/promises";
import { pack } from "tar-stream";
import type { ResolvedImage } from "../pull/manifests.ts";
import type { Blob, RegistrySession } from "../pull/session.ts";

interface ArchiveOptions {
  readonly format: "docker" | "oci";
  readonly names: readonly string[];
  /** Those that the runtime lacks. */
  readonly layers: readonly Blob[];
}

interface Entry {
  readonly name: string;
  readonly size: number;
  readonly content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
}

export function imageArchive(
  session: Pick<RegistrySession, "blob">,
  image: ResolvedImage,
  { format, names, layers }: ArchiveOptions,
): AsyncGenerator<Uint8Array> {
  const { manifest, config, mediaType } = image;
  const blobEntry = (blob: Blob, content: Entry["content"]): Entry => ({
    name: pathOf(blob),
    size: blob.size,
    content,
  });
  const distinct = new Map(layers.map((layer) => [layer.digest, layer])).values();
  const blobs = [
    ...distinct.map((layer) => blobEntry(layer, session.blob(layer))),
    blobEntry(config, [config.content]),
  ];
  if (format === "docker") return tarStream([...blobs, jsonEntry("manifest.json", [dockerEntry(image, names)])]);
  const descriptor = { mediaType, digest: manifest.digest, size: manifest.size };
  const manifests = names.map((name) => ({ ...descriptor, annotations: { "io.containerd.image.name": name } }));
  return tarStream([
    ...blobs,
    blobEntry(manifest, [manifest.content]),
    jsonEntry("oci-layout", { imageLayoutVersion: "1.0.0" }),
    jsonEntry("index.json", { schemaVersion: 2, manifests }),
  ]);
}

/** An element of a Docker archive's manifest.json. */
export function dockerEntry({ config, layers }: ResolvedImage, names: readonly string[]): object {
  return { Config: pathOf(config), RepoTags: names, Layers: layers.map(pathOf) };
}

export function pathOf({ digest }: { readonly digest: string }): string {
  return `blobs/${digest.replace(":", "/")}`;
}

export function jsonEntry(name: string, value: object): Entry {
  const content = Buffer.from(JSON.stringify(value));
  return { name, size: content.length, content: [content] };
}

/** Reads each entry's content only as fast as the archive is read. @throws the error of a content */
export async function* tarStream(entries: readonly Entry[]): AsyncGenerator<Uint8Array> {
  const archive = pack();
  const write = async (): Promise<void> => {
    for (const { content, ...header } of entries)
      await pipeline(content, archive.entry({ ...header, mtime: new Date(0) }));
    archive.finalize();
  };
  write().catch((error: Error) => archive.destroy(error));
  yield* archive as AsyncIterable<Uint8Array>;
}
