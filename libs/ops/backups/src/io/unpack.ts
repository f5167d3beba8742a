// Removes the encryption, compression and archive layers around a snapshot. Formats are recognised by content.
import { join } from "node:path";
import type { Platform, WithPlatform } from "@triarch/platform";
import { ageDecrypted } from "./age.ts";
import { extractSnapshot, type Attachments } from "./archives.ts";
import { BackupError, explaining } from "./errors.ts";
import { gunzipped, writeChunks, type Chunks, type WriteLimits } from "./files.ts";
import { unsealFile } from "./sealed-file.ts";

export interface UnpackOptions extends WriteLimits {
  /** Created when needed. The caller removes it. */
  readonly scratchDir: string;
  readonly keyFile?: string | undefined;
}

export interface UnpackedSnapshot {
  /** The input itself if it had no layers. */
  readonly file: string;
  readonly encrypted: boolean;
  readonly attachments: Attachments;
}

const signatures = [
  ["gzip", 0, "\x1f\x8b"],
  ["zip", 0, "PK\x03\x04"],
  ["age", 0, "age-encryption.org/"],
  ["sealed", 0, "triarch-sealed"],
  ["tar", 257, "ustar"],
  ["zstd", 0, "\x28\xb5\x2f\xfd"],
  ["xz", 0, "\xfd7zXZ"],
  ["bzip2", 0, "BZh"],
  ["ASCII-armored age", 0, "-----BEGIN AGE"],
] as const;
type Format = (typeof signatures)[number][0];
const layersMax = 5;

/** At most two layers are on disk at a time, each within `sizeBytesMax`. @throws BackupError */
export async function unpackSnapshot(
  input: string,
  options: UnpackOptions,
  { platform }: WithPlatform,
): Promise<UnpackedSnapshot> {
  let current: UnpackedSnapshot = { file: input, encrypted: false, attachments: new Map() };
  for (let layer = 0; layer <= layersMax; layer++) {
    const { file } = current;
    const format = await formatOf(platform, file);
    if (format === undefined) return current;
    await platform.files.mkdir(options.scratchDir, { recursive: true, mode: 0o700 });
    const output = join(options.scratchDir, `layer-${layer}`);
    const attachments = await explaining(`unpacking the ${format} file failed`, async () => {
      if (format === "tar" || format === "zip") return extractSnapshot(platform, { format, file, output }, options);
      await writeChunks(output, await decoded(platform, format, file, options), { ...options, platform });
      return current.attachments;
    });
    if (file !== input) await platform.files.rm(file);
    current = { file: output, attachments, encrypted: current.encrypted || format === "age" || format === "sealed" };
  }
  throw new BackupError(`it has more than ${layersMax} nested archives`);
}

async function decoded(platform: Platform, format: Format, file: string, { keyFile }: UnpackOptions): Promise<Chunks> {
  if (format === "sealed") return unsealFile(platform, file, keyFile);
  if (format === "gzip") return gunzipped(chunksOf(file, { platform }));
  if (format !== "age") throw new BackupError(`${format} files are not supported; decompress or decrypt it first`);
  if (keyFile === undefined) throw new BackupError("it is encrypted with age; pass --key-file");
  return ageDecrypted(platform, chunksOf(file, { platform }), keyFile);
}

/** Opens the file only when it is read. */
export async function* chunksOf(file: string, { platform }: WithPlatform): Chunks {
  yield* platform.files.createReadStream(file, { highWaterMark: 256 * 1024 }) as Chunks;
}

async function formatOf(platform: Platform, file: string): Promise<Format | undefined> {
  await using handle = await platform.files.open(file, "r");
  const head = (await handle.read(Buffer.alloc(512), 0, 512, 0)).buffer.toString("latin1");
  return signatures.find(([, offset, magic]) => head.startsWith(magic, offset))?.[0];
}
