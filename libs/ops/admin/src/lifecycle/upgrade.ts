// `triarch upgrade`: reviews the hosts, saves a snapshot, requests the upgrade and follows it. The leader carries it out.
import { join } from "node:path";
import { openCluster, type ClusterConnection, type ClusterTarget } from "@triarch/cluster-api";
import {
  hostsInMaintenance,
  parseUpgradeRequest,
  reviewUpgrade,
  type UpgradeProgress,
  type UpgradeRequest,
  type UpgradeReview,
} from "@triarch/plans";
import { OperationError, usageError, type Progress } from "@triarch/reporting";
import type { Abortable, Platform, WithPlatform } from "@triarch/platform";
import { readHosts } from "../cluster/objects.ts";
import { saveSnapshot } from "../snapshots/save.ts";
import { explainInterruption, LifecycleObject, type LifecycleState } from "./lifecycle-object.ts";
import { readUpgradeHosts } from "./upgrade-hosts.ts";

export interface UpgradeOptions extends ClusterTarget {
  /** Where the snapshot is saved; false saves none. Default: the server's folder for snapshots. */
  readonly snapshot?: string | false | undefined;
  /** Encrypts the snapshot. */
  readonly keyFile?: string;
  /** How long one host may take to return. */
  readonly timeoutMs: number;
  /** Continues past an agent that does not return. */
  readonly force?: boolean | undefined;
  readonly dryRun?: boolean | undefined;
  /** False returns as soon as the request is stored. */
  readonly wait: boolean;
}

export interface UpgradeOutcome {
  readonly state: "UpToDate" | "Planned" | "Progressing" | "Complete";
  readonly version: string;
  /** In the planned order. */
  readonly hosts: readonly string[];
  /** Agents and standbys that stay on their version. */
  readonly skipped: readonly string[];
  readonly snapshot?: string | undefined;
}

/** A Host object shows a newly installed version within this time. */
const reportDelayMsMax = 8_000;
const timeoutMsMin = 10_000;

/**
 * Follows an upgrade that is in progress instead of starting another.
 * @throws OperationError "rejected" before anything has changed, or when a host has not returned
 */
export async function upgradeCluster(
  options: UpgradeOptions,
  progress: Progress,
  { platform, signal }: WithPlatform & Abortable,
): Promise<UpgradeOutcome> {
  if (options.timeoutMs < timeoutMsMin) throw usageError(`--timeout must be at least ${timeoutMsMin / 1_000}s`);
  const cluster = await openInstalledCluster(platform, options);
  await using object = await LifecycleObject.open(cluster, signal);
  const follow = async (request: UpgradeRequest, rest: Pick<UpgradeOutcome, "skipped" | "snapshot">) => {
    const outcome = { version: request.version, hosts: request.hosts, ...rest };
    if (!options.wait || options.dryRun === true) return { ...outcome, state: "Progressing" } as const;
    await followUpgrade(object, request, progress).catch(
      explainInterruption("the servers continue; `triarch upgrade` follows them again, and --cancel stops them"),
    );
    const behind = await object.until(async (_state, client) =>
      (await readHosts(client))
        .filter(
          ({ name, role, version }) => role === "agent" && request.hosts.includes(name) && version !== request.version,
        )
        .map(({ name }) => name),
    );
    for (const name of behind) progress.note(`skipped: ${name} did not return on ${request.version}`);
    const hosts = request.hosts.filter((name) => !behind.includes(name));
    return { ...outcome, hosts, skipped: [...outcome.skipped, ...behind], state: "Complete" } as const;
  };
  const running = runningRequest(await object.read());
  if (running !== undefined) {
    progress.note(`an upgrade to ${running.version} is already in progress`);
    if (options.force === true && options.dryRun !== true)
      await object.request("upgrade", () => ({ ...running, force: true }));
    return await follow(running, { skipped: [] });
  }

  const review = await progress.step("Checking versions and health", () => requireReview(cluster, object));
  for (const { message, remedy } of review.skipped) progress.note(`skipped: ${message}; ${remedy}`);
  if (review.pausesApi) progress.note("with fewer than three voters, the API pauses while a server restarts");
  const { version, hosts } = review;
  const skipped = review.skipped.map(({ host }) => host);
  if (options.dryRun === true) return { state: hosts.length === 0 ? "UpToDate" : "Planned", version, hosts, skipped };
  if (hosts.length === 0) {
    await object.request("upgrade", () => undefined); // A failure that was since resolved by hand.
    return { state: "UpToDate", version, hosts, skipped };
  }
  const snapshot = await snapshotPath(cluster, options, version);
  if (snapshot !== undefined) await saveSnapshot(snapshot, options, progress, { signal, platform });
  const request = { id: platform.random.uuid(), version, hosts, timeoutMs: options.timeoutMs, force: options.force };
  // Another administrator may have started one during the snapshot.
  const concurrent = runningRequest(await object.read());
  if (concurrent === undefined) await object.request("upgrade", () => request);
  return await follow(concurrent ?? request, { skipped, snapshot });
}

/** No further host restarts. Those that have restarted keep their version. @returns whether one was in progress */
export async function cancelUpgrade(
  target: ClusterTarget,
  { platform, signal }: WithPlatform & Abortable,
): Promise<boolean> {
  await using object = await LifecycleObject.open(await openInstalledCluster(platform, target), signal);
  const wasRunning = runningRequest(await object.read()) !== undefined;
  await object.request("upgrade", () => undefined);
  return wasRunning;
}

async function openInstalledCluster(platform: Platform, target: ClusterTarget): Promise<ClusterConnection> {
  const cluster = await openCluster(target, { platform });
  if (cluster.directory?.kind !== "local") return cluster;
  throw new OperationError("unsupported", "a local cluster has one supervisor, so it cannot restart host by host", {
    remedy: "run `triarch down`, then `triarch up`",
  });
}

function runningRequest({ object, upgrade }: LifecycleState): UpgradeRequest | undefined {
  const request = parseUpgradeRequest(object.spec?.operations?.["upgrade"]);
  return upgrade?.id === request?.id && upgrade?.phase !== "Progressing" ? undefined : request;
}

/** Any finding may come from a report that is older than the installation, so it counts only when it lasts. */
async function requireReview(cluster: ClusterConnection, object: LifecycleObject): Promise<UpgradeReview> {
  const deadlineMs = cluster.platform.clock.monotonicMs() + reportDelayMsMax;
  const review = await object.until(async (state, client) => {
    const { leader = "", operations } = state.object.status ?? {};
    const hosts = await readUpgradeHosts(client, state);
    const found = reviewUpgrade({ hosts, leader, inMaintenance: hostsInMaintenance(operations) });
    const isClear = found.hosts.length > 0 && found.obstacles.length === 0 && found.skipped.length === 0;
    return isClear || cluster.platform.clock.monotonicMs() > deadlineMs ? found : undefined;
  });
  const [first] = review.obstacles;
  if (first === undefined) return review;
  const causes = review.obstacles.map(({ message }) => message).join("; ");
  throw new OperationError("rejected", `cannot upgrade: ${causes}`, { remedy: first.remedy });
}

/** The time is in the name, so that a second attempt keeps the snapshot from before the first. */
async function snapshotPath(
  { platform, directory, snapshotsDir }: ClusterConnection,
  { snapshot }: UpgradeOptions,
  version: string,
): Promise<string | undefined> {
  if (snapshot !== undefined) return snapshot === false ? undefined : snapshot;
  if (directory === undefined)
    throw usageError("this machine has no folder for the snapshot", "pass --snapshot FILE or --no-snapshot");
  await platform.files.mkdir(snapshotsDir, { recursive: true, mode: 0o700 });
  return join(
    snapshotsDir,
    `before-${version}-${new Date(platform.clock.nowMs()).toISOString().replace(/[-:]|\.\d+/g, "")}.db`,
  );
}

/** Reports each host's turn, and each wait, as a step. */
async function followUpgrade(object: LifecycleObject, request: UpgradeRequest, progress: Progress): Promise<void> {
  const next = async (isReached: (upgrade: UpgradeProgress) => boolean): Promise<UpgradeProgress> => {
    const upgrade = await object.until((state) => {
      if (parseUpgradeRequest(state.object.spec?.operations?.["upgrade"])?.id !== request.id)
        throw new OperationError("rejected", "the upgrade was cancelled", { remedy: "see `kubectl get hosts`" });
      return state.upgrade?.id === request.id && isReached(state.upgrade) ? state.upgrade : undefined;
    }, request.timeoutMs);
    if (upgrade.phase !== "Failed") return upgrade;
    throw new OperationError("rejected", `the upgrade stopped: ${upgrade.message}`, { remedy: upgrade.remedy ?? "" });
  };
  for (;;) {
    const { phase, message } = await next((upgrade) => upgrade.message !== "" || upgrade.phase !== "Progressing");
    if (phase === "Complete") return;
    const title = message.charAt(0).toUpperCase() + message.slice(1);
    await progress.step(title, () => next((upgrade) => upgrade.message !== message));
  }
}
