// Inspects a member's folder and its owner tag, and moves the folder aside. It may be a mount point or a link.
import { dirname, join } from "node:path";
import { describeAbandoned, memberDataDir, readAbandonedMark } from "@triarch/etcd-server";
import { writePrivateFile } from "@triarch/pki";
import type { ObservedStore, StoreTag } from "@triarch/plans";
import { isCode, OperationError } from "@triarch/reporting";
import type { Platform, WithPlatform } from "@triarch/platform";

const tagFile = (dataDir: string): string => join(memberDataDir(dataDir).root, "owner.json");

/** Synchronous, so that the supervisor can call it between an exit and the restart. @throws if the disk fails */
export function observeStore(dataDir: string, { platform }: WithPlatform): ObservedStore {
  const { log, database, ready, reseedMark } = memberDataDir(dataDir);
  const mark = readAbandonedMark(dataDir, { platform });
  return {
    ...(mark && { abandoned: { ...mark, finding: describeAbandoned(mark) } }),
    isUnreachable: isLink(platform, dataDir) && !platform.files.existsSync(dataDir),
    tag: unlessMissing(() => parseTag(platform.files.readFileSync(tagFile(dataDir), "utf8"), dataDir)),
    hasLog: (unlessMissing(() => platform.files.readdirSync(log)) ?? []).length > 0,
    hasDatabase: [database, ready, reseedMark].some((path) => platform.files.existsSync(path)),
  };
}

export function writeStoreTag(dataDir: string, tag: StoreTag, { platform }: WithPlatform): Promise<void> {
  return writePrivateFile(tagFile(dataDir), JSON.stringify({ formatVersion: 1, ...tag }), { platform });
}

/** One rename, within the store's own file system. @returns where the data is now */
export async function setStoreAside(dataDir: string, suffix: string, { platform }: WithPlatform): Promise<string> {
  const isOwnDisk =
    isLink(platform, dataDir) ||
    platform.files.lstatSync(dataDir).dev !== platform.files.lstatSync(dirname(dataDir)).dev;
  const stamp = `.${suffix}-${new Date(platform.clock.nowMs()).toISOString().replaceAll(/[:.]/g, "-")}`;
  const moveAside = async (path: string): Promise<string> => {
    await platform.files.rename(path, `${path}${stamp}`);
    await using folder = await platform.files.open(dirname(path));
    await folder.sync();
    return `${path}${stamp}`;
  };
  const { root, ballast } = memberDataDir(dataDir);
  await platform.files.rm(ballast, { recursive: true, force: true });
  if (isOwnDisk) return moveAside(root);
  // A bind mount from the same file system shows only in the error.
  return moveAside(dataDir).catch((error: unknown) =>
    isCode(error, "EBUSY") ? moveAside(root) : Promise.reject(error as Error),
  );
}

/** A tag that is damaged counts as another member's, so the store is kept but not used. */
function parseTag(text: string, dataDir: string): StoreTag {
  let stored: Partial<StoreTag> & { readonly formatVersion?: number };
  try {
    stored = Object(JSON.parse(text)) as typeof stored;
  } catch {
    stored = {};
  }
  if ((stored.formatVersion ?? 1) !== 1) {
    throw new OperationError("unknownFormat", `${tagFile(dataDir)} has an unknown format version`, {
      remedy: "use the version of triarch that wrote it; nothing was changed",
    });
  }
  return { owner: stored.owner ?? "", phase: stored.phase ?? "started" };
}

function isLink(platform: Platform, path: string): boolean {
  return platform.files.lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
}

function unlessMissing<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (isCode(error, "ENOENT")) return undefined;
    throw error;
  }
}
