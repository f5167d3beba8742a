// Opens one snapshot file, wherever it is and however it is packed.
import { createHash } from "node:crypto";
import { join } from "node:path";
import {
  isS3Url,
  largeTemporaryDirectory,
  openS3Folder,
  unpackSnapshot,
  type UnpackedSnapshot,
  type UnpackOptions,
} from "@triarch/backups";
import { BboltError, hasTrailer, openBbolt, verifyTrailer, type BboltReader, type ByteSource } from "@triarch/bbolt";
import { openSnapshotSource, quotaBytesDefault } from "@triarch/etcd-server";
import { messageOf, OperationError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { fullDiskFailure } from "./full-disk.ts";
import { snapshotOfKine } from "../kine/kine-snapshot.ts";
import { isSqliteFile } from "../kine/sqlite-files.ts";
import { s3Object, type S3Options } from "./s3-options.ts";

export interface FileOptions extends S3Options {
  readonly keyFile?: string | undefined;
  readonly skipHashCheck?: boolean;
  readonly quotaBackendBytes?: string | undefined;
  /** Receives warnings about the file, how a time was understood, and which point was found. */
  readonly note?: ((text: string) => void) | undefined;
}

export interface OpenFile extends UnpackedSnapshot, AsyncDisposable {
  readonly source: ByteSource;
  readonly reader: BboltReader;
}

export type OpenContext = Partial<Pick<UnpackOptions, "scratchDir" | "signal" | "onProgress">>;

/** Downloads and unpacks the snapshot, and verifies its checksum. @throws OperationError */
export async function openSnapshotFile(
  platform: Platform,
  location: string,
  options: FileOptions,
  context: OpenContext = {},
): Promise<OpenFile> {
  await using cleanup = new AsyncDisposableStack();
  const parent = context.scratchDir ?? largeTemporaryDirectory({ platform });
  try {
    await platform.files.mkdir(parent, { recursive: true, mode: 0o700 });
    const scratchDir = cleanup.use(await platform.files.mkdtempDisposable(join(parent, "triarch-snapshot-"))).path;
    const sizeBytesMax = Number(options.quotaBackendBytes) || quotaBytesDefault;
    const unpacking = { ...context, scratchDir, sizeBytesMax, keyFile: options.keyFile };
    const layers = await unpackSnapshot(
      isS3Url(location) ? await download(platform, location, options, unpacking) : location,
      unpacking,
      { platform },
    );
    const { note = () => undefined, skipHashCheck: acceptsShortLog = false } = options;
    const file = (await isSqliteFile(platform, layers.file))
      ? await snapshotOfKine(platform, layers.file, { ...unpacking, location, note, acceptsShortLog })
      : layers.file;
    const unpacked = { ...layers, file };
    const source = cleanup.adopt(await openSnapshotSource(platform, unpacked.file), (opened) => opened.close());
    if (options.skipHashCheck !== true) await verifyChecksum(location, source);
    const reader = await openBbolt(source);
    const resources = cleanup.move();
    return { ...unpacked, source, reader, [Symbol.asyncDispose]: () => resources.disposeAsync() };
  } catch (error) {
    if (error instanceof OperationError || error instanceof BboltError) throw snapshotFailure(location, error);
    const message = `cannot read ${location}: ${messageOf(error)}`;
    throw (
      fullDiskFailure(parent, error) ??
      new OperationError("damaged", message, { remedy: "nothing was changed", cause: error })
    );
  }
}

/** Names the file in an error about its content; returns other errors unchanged. */
export function snapshotFailure(location: string, error: unknown): unknown {
  if (!(error instanceof BboltError)) return error;
  return new OperationError("damaged", `${location} is not a good snapshot: ${error.message}`, {
    remedy: "nothing was changed; try another snapshot",
    cause: error,
  });
}

async function download(
  platform: Platform,
  url: string,
  options: S3Options,
  unpacking: UnpackOptions,
): Promise<string> {
  const { location, name } = s3Object(url, options, { platform });
  using folder = await openS3Folder(location, { signal: unpacking.signal, platform });
  const file = join(unpacking.scratchDir, "download");
  await folder.download(name, file, unpacking);
  return file;
}

async function verifyChecksum(location: string, source: ByteSource): Promise<void> {
  if (!hasTrailer(source.sizeBytes) && (await openBbolt(source).catch(() => undefined)) !== undefined) {
    throw new OperationError(
      "damaged",
      `${location} is an etcd database without a checksum, such as a copy of member/snap/db`,
      {
        remedy: "pass --skip-hash-check; its pages and rows are still validated",
      },
    );
  }
  await verifyTrailer(source, createHash("sha256"));
}
