// A directory or a bucket prefix that holds backups.
import { join } from "node:path";
import { ignoreMissing } from "@triarch/base";
import type { Abortable, Platform, WithPlatform } from "@triarch/platform";
import { openS3Folder } from "../io/open-s3.ts";
import type { S3Folder } from "../io/s3-folder.ts";
import type { S3Location } from "../io/s3-location.ts";
import type { StoredFile } from "../catalog/catalog.ts";
import { historiesFolder } from "../catalog/history-names.ts";
import { changesFolder, recoveryFolder } from "../catalog/names.ts";
import { segmentBytesMax } from "../format/segment.ts";
import { volumesFolder } from "../policy/volumes.ts";

export interface ArchiveFolder extends Disposable {
  /** A path or an s3:// URL. */
  locationOf(name: string): string;
  list(): Promise<StoredFile[]>;
  /** Also reads a recovery file or a notice. */
  readSegment(name: string): Promise<Uint8Array>;
}

const statsAtOnce = 64;
/** Three pages, which is what listing the folders together saves. */
const otherObjectsMax = 3_000;
/** Beside volumes, a page is this much longer than the last listing, so that it is not filled with their names. */
const pageSlack = 50;
const folders = ["", changesFolder, recoveryFolder, historiesFolder];

export function directoryArchive(directory: string, { platform }: WithPlatform): ArchiveFolder {
  return {
    locationOf: (name) => join(directory, name),
    list: () => listDirectory(directory, { platform }),
    readSegment: (name) => platform.files.readFile(join(directory, name)),
    [Symbol.dispose]: () => undefined,
  };
}

/** @throws BackupError */
export async function bucketArchive(
  location: S3Location,
  { platform, signal }: WithPlatform & Abortable,
): Promise<ArchiveFolder> {
  const folder = await openS3Folder(location, { signal, platform });
  return {
    locationOf: (name) => folder.urlOf(name),
    list: async () => (await listBucket(folder)).files,
    readSegment: (name) => folder.read(name, segmentBytesMax),
    [Symbol.dispose]: () => folder[Symbol.dispose](),
  };
}

export interface BucketListing {
  readonly files: StoredFile[];
  readonly requestCount: number;
  /** For the next listing of all folders together. Absent: the largest. */
  readonly pageSize?: number | undefined;
}

/** Lists each folder by itself. */
export async function listBucket(folder: S3Folder, names: readonly string[] = folders): Promise<BucketListing> {
  const pages: StoredFile[][] = [];
  const listFolder = async (name: string): Promise<void> => {
    for await (const page of folder.pages({ startingWith: `${name}triarch-` })) pages.push(page);
  };
  await Promise.all(names.map(listFolder));
  return { files: pages.flat(), requestCount: pages.length };
}

/**
 * Lists all folders together, normally in one request. It ends at the volumes' folder, which sorts after them.
 * @returns undefined if other objects make that the dearer way
 */
export async function listBucketAtOnce(folder: S3Folder, pageSize = 1_000): Promise<BucketListing | undefined> {
  const files: StoredFile[] = [];
  let [requestCount, otherCount] = [0, 0];
  for await (const page of folder.pages({ isRecursive: true, pageSize })) {
    const own = page.filter(({ name }) =>
      folders.some((known) => name.startsWith(`${known}triarch-`) && !name.includes("/", known.length)),
    );
    files.push(...own);
    requestCount += 1;
    otherCount += page.filter(({ name }) => !name.startsWith(volumesFolder)).length - own.length;
    if (page.at(-1)?.name.startsWith(volumesFolder) === true)
      return { files, requestCount, pageSize: Math.min(1_000, files.length + otherCount + pageSlack) };
    if (otherCount > otherObjectsMax) return undefined;
  }
  return { files, requestCount };
}

/** The files that may be backups. A missing directory is empty. */
export async function listDirectory(directory: string, { platform }: WithPlatform): Promise<StoredFile[]> {
  const names: string[] = [];
  for (const folder of folders) {
    const entries = await namesIn(platform, join(directory, folder));
    for (const name of entries) if (name.startsWith("triarch-")) names.push(folder + name);
  }
  const files: StoredFile[] = [];
  const measure = async (name: string): Promise<void> => {
    const found = await platform.files.stat(join(directory, name)).catch(ignoreMissing); // Retention may have deleted it.
    if (found !== undefined) files.push({ name, sizeBytes: found.size });
  };
  for (let i = 0; i < names.length; i += statsAtOnce) await Promise.all(names.slice(i, i + statsAtOnce).map(measure));
  return files;
}

export async function namesIn(platform: Platform, directory: string): Promise<string[]> {
  return (await platform.files.readdir(directory).catch(ignoreMissing)) ?? [];
}
