// A directory or a bucket prefix that holds backups.
import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { openS3Folder, type S3Folder, type S3Location } from "@triarch/backup";
import type { StoredFile } from "../catalog/catalog.ts";
import { changesFolder, parseSnapshotName, recoveryFolder, type SavedSnapshot } from "../catalog/names.ts";
import { segmentBytesMax } from "../format/segment.ts";

export interface ArchiveFolder extends Disposable {
  /** A path or an s3:// URL. */
  locationOf(name: string): string;
  list(): Promise<StoredFile[]>;
  /** Also reads a recovery file. */
  readSegment(name: string): Promise<Uint8Array>;
}

const statsAtOnce = 64;
const folders = ["", changesFolder, recoveryFolder];

export function directoryArchive(directory: string): ArchiveFolder {
  return {
    locationOf: (name) => join(directory, name),
    list: () => listDirectory(directory),
    readSegment: (name) => readFile(join(directory, name)),
    [Symbol.dispose]: () => undefined,
  };
}

/** @throws BackupError */
export async function bucketArchive(location: S3Location, signal?: AbortSignal): Promise<ArchiveFolder> {
  const folder = await openS3Folder(location, signal);
  return {
    locationOf: (name) => folder.urlOf(name),
    list: () => listBucket(folder),
    readSegment: (name) => folder.read(name, segmentBytesMax),
    [Symbol.dispose]: () => folder[Symbol.dispose](),
  };
}

export async function listBucket(folder: S3Folder): Promise<StoredFile[]> {
  const listings = await Promise.all(folders.map((name) => folder.list({ startingWith: `${name}triarch-` })));
  return listings.flat();
}

/** The files that may be backups. A missing directory is empty. */
export async function listDirectory(directory: string): Promise<StoredFile[]> {
  const names: string[] = [];
  for (const folder of folders) {
    const entries = await namesIn(join(directory, folder));
    for (const name of entries) if (name.startsWith("triarch-")) names.push(folder + name);
  }
  const files: StoredFile[] = [];
  const measure = async (name: string): Promise<void> => {
    const found = await stat(join(directory, name)).catch(ignoreMissing); // Retention may have deleted it.
    if (found !== undefined) files.push({ name, sizeBytes: found.size });
  };
  for (let i = 0; i < names.length; i += statsAtOnce) await Promise.all(names.slice(i, i + statsAtOnce).map(measure));
  return files;
}

/** The snapshots in a directory, newest first. */
export async function savedSnapshots(directory: string): Promise<SavedSnapshot[]> {
  const saved = (await namesIn(directory)).map(parseSnapshotName).filter((snapshot) => snapshot !== undefined);
  return saved.sort((left, right) => right.atMs - left.atMs || right.revision - left.revision);
}

export async function namesIn(directory: string): Promise<string[]> {
  return (await readdir(directory).catch(ignoreMissing)) ?? [];
}

export function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT") throw error;
}
