// Tar and zip archives around a snapshot. Entry names are never used as paths on disk.
import { basename } from "node:path";
import { pipeline as connect, type Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { promisify } from "node:util";
import { on } from "node:events";
import type { Entry, Options, ZipFile } from "yauzl";
import type { Platform, WithPlatform } from "@triarch/platform";
import { BackupError } from "./errors.ts";
import { requireWithinQuota, writeChunks, type Chunks, type WriteLimits } from "./files.ts";

/** The small files that a bundle carries beside its snapshot, by name. */
export type Attachments = ReadonlyMap<string, Uint8Array>;

interface ArchiveEntry {
  readonly name: string;
  readonly sizeBytes: number;
  readonly content: Chunks;
}

const attachmentPrefix = "triarch/";
const attachmentBytesMax = 16 * 1024 * 1024;
const entriesMax = 256;

/** A tar archive of `triarch/NAME` for each attachment, and `snapshot.db`. */
export async function* bundleArchive(
  snapshotFile: string,
  attachments: Attachments,
  { platform }: WithPlatform,
): Chunks {
  const { size } = await platform.files.stat(snapshotFile);
  const archive = (await import("tar-stream")).default.pack();
  for (const [name, content] of attachments)
    archive.entry({ name: attachmentPrefix + name, mode: 0o600 }, Buffer.from(content));
  connect(
    platform.files.createReadStream(snapshotFile),
    archive.entry({ name: "snapshot.db", mode: 0o600, size }),
    (error) => {
      if (error) archive.destroy(error);
      else archive.finalize();
    },
  );
  yield* archive as Chunks;
}

/** Extracts the archive's one snapshot to `output`. @throws BackupError if it has none, or several */
export async function extractSnapshot(
  platform: Platform,
  { format, file, output }: { readonly format: "tar" | "zip"; readonly file: string; readonly output: string },
  limits: WriteLimits,
): Promise<Attachments> {
  const attachments = new Map<string, Uint8Array>();
  let snapshotName: string | undefined;
  let attachmentBytes = 0;
  let count = 0;
  for await (const { name, sizeBytes, content } of format === "tar" ? tarEntries(platform, file) : zipEntries(file)) {
    if (++count > entriesMax) throw new BackupError(`the archive has more than ${entriesMax} files`);
    const isAttachment = name.startsWith(attachmentPrefix) && !name.endsWith(".db");
    // macOS adds a `._NAME` file with the extended attributes of each file.
    if (isAttachment || basename(name).startsWith("._")) {
      attachmentBytes += sizeBytes;
      if (attachmentBytes > attachmentBytesMax) throw new BackupError("the bundle's configuration is too large");
      const bytes = await buffer(content);
      if (isAttachment) attachments.set(name.slice(attachmentPrefix.length), bytes);
    } else if (snapshotName === undefined) {
      snapshotName = name;
      requireWithinQuota(sizeBytes, limits);
      await writeChunks(output, content, { ...limits, platform });
    } else {
      const names = JSON.stringify([snapshotName, name]);
      throw new BackupError(`the ${format} archive has several files, ${names}; extract the snapshot first`);
    }
  }
  if (snapshotName === undefined) throw new BackupError(`the ${format} archive contains no snapshot`);
  return attachments;
}

async function* tarEntries(platform: Platform, file: string): AsyncGenerator<ArchiveEntry> {
  const archive = (await import("tar-stream")).default.extract();
  connect(platform.files.createReadStream(file), archive, () => undefined); // The iteration reports errors.
  for await (const entry of archive) {
    const { name, type, size = 0 } = entry.header;
    if (type === "file") yield { name, sizeBytes: size, content: entry as Chunks };
    else entry.resume();
  }
}

async function* zipEntries(file: string): AsyncGenerator<ArchiveEntry> {
  const { default: yauzl } = await import("yauzl");
  const zip = await promisify<string, Options, ZipFile>(yauzl.open)(file, { lazyEntries: true, autoClose: false });
  try {
    const entries = on(zip, "entry", { close: ["end"] }) as AsyncIterable<[Entry]>;
    zip.readEntry();
    for await (const [entry] of entries) {
      if (!entry.fileName.endsWith("/")) {
        const content = await promisify<Entry, Readable>(zip.openReadStream.bind(zip))(entry);
        content.on("error", () => undefined); // The iteration reports errors.
        yield { name: entry.fileName, sizeBytes: entry.uncompressedSize, content };
      }
      zip.readEntry();
    }
  } finally {
    zip.close();
  }
}
