// Reads a Docker or OCI archive to its end, which shows that it is whole.
import { posix } from "node:path";
import { Readable } from "node:stream";
import { json } from "node:stream/consumers";
import { extract } from "tar-stream";

type DockerManifest = readonly { readonly RepoTags?: readonly string[] | null }[];

interface OciIndex {
  readonly manifests: readonly { readonly annotations?: Readonly<Record<string, string>> }[];
}

const listBytesMax = 16 * 2 ** 20;

/** @returns the names of its images. @throws Error if it is cut short, or no archive of images */
export async function imageNamesIn(archive: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<string[]> {
  const entries = extract();
  const input = Readable.from(archive, { objectMode: false, signal });
  input.on("error", (error) => entries.destroy(error)).pipe(entries);
  const lists = new Map<string, unknown>();
  try {
    for await (const entry of entries) {
      const name = posix.normalize(entry.header.name);
      const isList = ["manifest.json", "index.json"].includes(name);
      if (isList && (entry.header.size ?? 0) > listBytesMax) {
        entry.on("error", () => undefined);
        throw new Error(`its ${name} is larger than ${listBytesMax / 2 ** 20} MiB; save fewer images into one archive`);
      }
      if (isList) lists.set(name, await json(entry));
      else entry.on("error", () => undefined).resume();
    }
  } finally {
    input.destroy();
  }
  const manifest = lists.get("manifest.json") as DockerManifest | undefined;
  if (manifest !== undefined) return manifest.flatMap(({ RepoTags }) => RepoTags ?? []);
  const index = lists.get("index.json") as OciIndex | undefined;
  if (index === undefined) throw new Error("it has neither a manifest.json nor an index.json");
  return index.manifests.flatMap(({ annotations }) => annotations?.["io.containerd.image.name"] ?? []);
}
