// Applies the retention to one repository. After an interruption at any step, every copy that is still listed is whole.
import { join } from "node:path";
import type { Platform } from "@triarch/platform";
import { largeTemporaryDirectory } from "../../io/scratch.ts";
import { copyName, fileNames, isResticId, objectName, parseResticTarget, prefixes, valuesIn } from "../names.ts";
import { rejection, type Upkeep } from "../orders.ts";
import { expiredCopies, isAbandoned, uncommittedMsMax, type VolumeRetention } from "../retention.ts";
import { runOwnRestic, type OwnRun } from "./own-restic.ts";
import type { RepositoryFolder } from "./repository-folder.ts";
import { serveRestic } from "./restic-protocol.ts";

/** For one run of restic. The rest goes on the next day. */
const forgottenMax = 2_000;
const pruneMsMax = 4 * 3_600_000;
/** A repository stays valid while it is deleted in this order, in case its claim returns. */
const deletionOrder = ["copy-", "snapshots/", "index/", "data/", fileNames.config, "", prefixes.unclaimed];

/** @returns how many copies it has removed */
export async function applyRetention(
  platform: Platform,
  folder: RepositoryFolder,
  { keys, retention, isClaimed }: Upkeep,
  signal: AbortSignal,
): Promise<number> {
  const marks = valuesIn(folder.names, prefixes.unclaimed);
  if (isClaimed) for (const since of marks) await folder.remove(prefixes.unclaimed + since);
  if (retention === undefined || folder.names.length === 0) return 0;
  if (!isClaimed && marks.length === 0)
    await folder.mark(prefixes.unclaimed + String(Math.max(retention.nowMs, platform.clock.nowMs())));
  else if (!isClaimed && isAbandoned(Math.max(...marks.map(Number)), retention)) return removeAll(folder);
  if (!folder.exists) return 0;
  const { removedCopies, forgotten } = await removeMarkers(folder, retention);
  if (forgotten.length > 0) await folder.mark(fileNames.pruneDue);
  else if (!folder.names.includes(fileNames.pruneDue)) return removedCopies;
  await forgetAndPrune(platform, folder, forgotten, { password: await folder.password(keys), signal });
  await folder.remove(fileNames.pruneDue);
  return removedCopies;
}

/** @returns with their number the snapshots that no copy needs */
async function removeMarkers(folder: RepositoryFolder, retention: VolumeRetention) {
  const { copies, objects, repository } = folder;
  const kept = new Set(copies);
  for (const copy of expiredCopies(copies, retention).reverse()) {
    if (!(await folder.remove(copyName(copy)))) break;
    kept.delete(copy);
  }
  const [needed, committed] = [kept, copies].map((some) => new Set([...some].map(({ snapshot }) => snapshot)));
  const forgotten = (await objects.list(`${repository}/snapshots/`, "flat")).objects
    .filter(({ name }) => isResticId(name) && needed?.has(name) === false)
    .filter(({ name, modifiedAtMs }) => committed?.has(name) || retention.nowMs - modifiedAtMs > uncommittedMsMax)
    .map(({ name }) => name);
  return { removedCopies: copies.length - kept.size, forgotten: forgotten.slice(0, forgottenMax) };
}

async function forgetAndPrune(
  platform: Platform,
  folder: RepositoryFolder,
  forgotten: readonly string[],
  { password, signal: stopping }: Pick<OwnRun, "password" | "signal">,
): Promise<void> {
  const { objects, repository } = folder;
  const serve: OwnRun["serve"] = async (request, response) => {
    const target = parseResticTarget((request.url ?? "").slice(1));
    if (target === undefined) throw rejection(404, "restic has requested an unknown path");
    await serveRestic({ objects, repository, target, right: "prune", clock: platform.clock }, request, response);
  };
  const signal = AbortSignal.any([stopping, platform.timers.timeout(pruneMsMax)]);
  // Without a cache, each directory of each snapshot would cost a request.
  const scratch = join(largeTemporaryDirectory({ platform }), "triarch-prune-");
  await using cache = await platform.files.mkdtempDisposable(scratch);
  const run = (purpose: string, ...args: readonly string[]): Promise<void> =>
    runOwnRestic(platform, { password, args: [...args, "--cache-dir", cache.path], purpose, signal, serve });
  if (forgotten.length > 0) await run(`forget snapshots of ${repository}`, "forget", ...forgotten);
  // restic skips a snapshot that it cannot decrypt, and that would stop every prune.
  for (const { name } of (await objects.list(`${repository}/snapshots/`, "flat")).objects)
    if (forgotten.includes(name)) await folder.remove(objectName("snapshots", name));
  await run(`prune ${repository}`, "prune");
}

async function removeAll(folder: RepositoryFolder): Promise<number> {
  const { objects, repository } = folder;
  const rankOf = (name: string): number => {
    const rank = deletionOrder.findIndex((prefix) => prefix !== "" && name.startsWith(prefix));
    return rank < 0 ? deletionOrder.indexOf("") : rank;
  };
  const names = (await objects.list(`${repository}/`, "recursive")).objects.map(({ name }) => name);
  for (const name of names.sort((left, right) => rankOf(left) - rankOf(right)))
    if (!(await folder.remove(name))) return 0;
  await objects.tidy(`${repository}/`);
  return folder.copies.length;
}
