// Requests a rotation of shared keys, and follows it. The servers carry it out, with or without this caller.
import {
  type ClusterConnection,
  type ClusterObject,
  type ClusterTarget,
  objectRefs,
  openCluster,
} from "@triarch/cluster-api";
import { ApiError, TransportError, type KubeClient } from "@triarch/client";
import {
  rotatedKeys,
  rotationOperation,
  typedSettings,
  type RotationProgress,
  type RotationRequest,
} from "@triarch/plans";
import { durationText, hasFailed, messageOf, OperationError, usageError, type Progress } from "@triarch/reporting";
import { mayCrossSign } from "@triarch/pki";
import { pollUntil, type Platform, type WithPlatform } from "@triarch/platform";
import { readClusterObject } from "../cluster/objects.ts";
import { renewKubeconfig } from "./kubeconfigs.ts";
import { followedRotation, progressOf, requestOf, unfinishedRotation } from "../cluster/rotation-turn.ts";
import { deploymentOf } from "../deployment/deployment.ts";

export interface RotationOptions {
  /** False returns as soon as the request is stored. */
  readonly wait: boolean;
  /** For how long one phase may wait. Default: 10 minutes. */
  readonly timeoutMs?: number | undefined;
  readonly progress: Progress;
  readonly signal?: AbortSignal | undefined;
  /** Called when `trust` or `issue` is in effect everywhere. The next phase begins when it has returned. */
  readonly afterPhase?: (() => Promise<void>) | undefined;
}

const pollMs = 250;
/** Covers an election, and the first seconds of a cluster. */
const requestPatienceMs = 30_000;
/** A request waits behind another rotation for as long as that one advances within this time. */
const turnPatienceMs = 20_000;
const turnPollMs = 1_000;
const defaultTimeoutMs = 600_000;
const phaseTitles = {
  pending: "Creating the new keys",
  trust: "Trusting the new keys",
  issue: "Using the new keys",
  retire: "Retiring the old keys",
} as const;
const continues = "the servers continue the rotation; repeat the command to follow it";

/** The latest rotation, finished or not. */
export async function readRotation(cluster: ClusterConnection): Promise<RotationProgress | undefined> {
  const client = await cluster.connect("triarch-rotation", 5_000);
  return progressOf(await readClusterObject(client).finally(() => client.close()));
}

/**
 * Continues an unfinished rotation of the same keys, and waits behind one of other keys.
 * A kubeconfig that names the cluster is renewed on the way.
 * @returns undefined without `wait`
 */
export async function rotateKeys(
  target: ClusterTarget,
  wanted: Omit<RotationRequest, "id">,
  options: RotationOptions,
  { platform }: WithPlatform,
): Promise<RotationProgress | undefined> {
  const keys = rotatedKeys.filter((key) => wanted.keys.includes(key));
  const renewed = keys.includes("ca") ? target.kubeconfig : undefined;
  const stages = (["trust", "issue", undefined] as const).slice(
    0,
    { trust: 1, issue: 2, none: 3 }[wanted.stopAfter ?? "none"],
  );
  const mustPause = options.wait && (renewed !== undefined || options.afterPhase !== undefined);
  const stops = mustPause ? stages : [wanted.stopAfter];
  const id = await requestInTurn(platform, target, { ...wanted, keys }, stops[0], options);
  if (!options.wait) return undefined;
  let outcome: RotationProgress | undefined;
  for (const stopAfter of stops) {
    await using cleanup = new AsyncDisposableStack();
    const { client } = await connect(platform, target, cleanup);
    const request = { ...wanted, id, keys, stopAfter };
    if (stopAfter !== stops[0]) {
      await untilCluster(platform, client, { timeoutMs: requestPatienceMs, signal: options.signal }, async (object) =>
        (requestOf(object)?.id ?? id) === id ? writeRequest(client, object, request) : object,
      );
    }
    outcome = await follow(platform, client, request, options).catch((cause: unknown) => {
      throw hasFailed(cause, "interrupted")
        ? new OperationError("interrupted", "interrupted", { remedy: continues, cause })
        : cause;
    });
    if (outcome.phase === "complete") break;
    if (renewed !== undefined)
      await options.progress.step(`Renewing ${renewed}`, () => renewKubeconfig(renewed, { platform }));
    await options.afterPhase?.();
  }
  return outcome;
}

async function connect(platform: Platform, target: ClusterTarget, cleanup: AsyncDisposableStack) {
  const cluster = await openCluster(target, { platform });
  const client = cleanup.adopt(await cluster.connect("triarch-rotation", 5_000), (opened) => opened.close());
  return { cluster, client };
}

/** The write is conditional on the object in which the turn was free, so it replaces no request. @returns the id */
async function requestInTurn(
  platform: Platform,
  target: ClusterTarget,
  wanted: Omit<RotationRequest, "id">,
  stopAfter: RotationRequest["stopAfter"],
  { wait, progress, signal, timeoutMs = defaultTimeoutMs }: RotationOptions,
): Promise<string> {
  await requireServers(await openCluster(target, { platform }));
  const deadlineMs = platform.clock.monotonicMs() + (wait ? timeoutMs : 0);
  let last: { readonly state: string; readonly sinceMs: number } | undefined;
  for (;;) {
    await using cleanup = new AsyncDisposableStack();
    // The rotation ahead may replace the credentials, so each attempt reads them again.
    const { cluster, client } = await connect(platform, target, cleanup);
    const turn = await untilCluster(platform, client, { timeoutMs: requestPatienceMs, signal }, async (object) => {
      const current = unfinishedRotation(object);
      if (current === undefined) await requireRotatable(cluster, wanted);
      else if (current.keys.join() !== wanted.keys.join()) return { ahead: current };
      const id = current?.id ?? platform.random.uuid();
      await writeRequest(client, object, { ...wanted, id, stopAfter });
      return { id };
    });
    if (turn.ahead === undefined) return turn.id;
    const [title, state] = [`the rotation of ${turn.ahead.keys.join(", ")}`, JSON.stringify(turn.ahead)];
    if (last === undefined && wait) progress.note(`waiting for ${title} to finish`);
    if (last?.state !== state) last = { state, sinceMs: platform.clock.monotonicMs() };
    if (platform.clock.monotonicMs() > Math.min(deadlineMs, last.sinceMs + turnPatienceMs)) {
      throw new OperationError("unfinished", `${title} has not finished`, {
        remedy: "repeat the command that began it; nothing was changed",
      });
    }
    await platform.timers.sleep(turnPollMs);
  }
}

function writeRequest(client: KubeClient, object: ClusterObject, request: RotationRequest): Promise<ClusterObject> {
  const spec = { ...object.spec, operations: { ...object.spec?.operations, [rotationOperation]: request } };
  return client.update<ClusterObject>(objectRefs.clusters, { ...object, spec });
}

async function requireServers(cluster: ClusterConnection): Promise<void> {
  const reports = await deploymentOf(cluster).readReports();
  if (reports.length === 0)
    throw new OperationError("notRunning", "no server's supervisor responds", { remedy: "see `triarch status`" });
}

async function requireRotatable(
  cluster: ClusterConnection,
  { keys, stopAfter }: Omit<RotationRequest, "id">,
): Promise<void> {
  if (keys.includes("secrets") && typedSettings(cluster.settings).encryptionProviderConfig !== undefined) {
    throw usageError(
      "this cluster's keys for Secrets come from encryption-provider-config",
      "change that file with `triarch config set`",
    );
  }
  if (keys.includes("ca") && stopAfter !== "trust" && !(await mayCrossSign((await cluster.adminTls()).caPem))) {
    throw usageError(
      "this CA may not certify its successor, so a pod that reads ca.crt only when it starts would lose the API",
      "pass --stop-after trust, restart such pods and renew the kubeconfigs, then repeat the command without it",
    );
  }
}

/** Shows each phase as a step. */
async function follow(
  platform: Platform,
  client: KubeClient,
  { id, stopAfter }: RotationRequest,
  { progress, signal, timeoutMs = defaultTimeoutMs }: RotationOptions,
): Promise<RotationProgress> {
  const isHeld = ({ phase, isPaused }: RotationProgress): boolean =>
    isPaused === true && stopAfter !== undefined && (phase === stopAfter || phase === "issue");
  let seen: RotationProgress | undefined;
  const next = (isReached: (state: RotationProgress) => boolean) =>
    untilCluster(platform, client, { timeoutMs, signal }, async (object) => {
      const state = followedRotation(object, id, seen);
      if (state === "replaced")
        throw new OperationError("rejected", "the request has been replaced or dropped", {
          remedy: "repeat the command",
        });
      seen = state ?? seen;
      return state !== undefined && isReached(state) ? state : undefined;
    });
  let state = await next(() => true);
  while (state.phase !== "complete" && !isHeld(state)) {
    const { phase, message = "" } = state;
    if (phase === "rejected") throw new OperationError("rejected", `the rotation was rejected: ${message}`);
    const hasEnded = (latest: RotationProgress): boolean => latest.phase !== phase || isHeld(latest);
    // An earlier stage has shown this phase.
    if (state.isPaused === true)
      state = await next((latest) => hasEnded(latest) || (latest.waitingFor ?? []).length > 0);
    if (hasEnded(state)) continue;
    state = await progress.step(phaseTitles[phase], (step) =>
      next((latest) => {
        step.detail(describeWait(latest));
        return hasEnded(latest);
      }),
    );
  }
  return state;
}

/** What a rotation is waiting for; empty if nothing. */
export function describeWait({ waitingFor = [], secrets, phase }: RotationProgress): string {
  if (waitingFor.length > 0) return `waiting for ${waitingFor.map(({ kind, name }) => `${kind} ${name}`).join(", ")}`;
  return secrets === undefined || phase !== "issue" ? "" : `${secrets.rewritten} Secrets encrypted`;
}

/** Reads the Cluster object until `probe` returns a value, through conflicts and unavailable servers. */
async function untilCluster<T>(
  platform: Platform,
  client: KubeClient,
  { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal: AbortSignal | undefined },
  probe: (object: ClusterObject) => Promise<T | undefined>,
): Promise<T> {
  let failure: unknown;
  const found = await pollUntil(platform, { timeoutMs, intervalMs: pollMs, signal }, async () => {
    try {
      const object = await readClusterObject(client);
      // Until the leader has taken the object into this store, it would drop a request as a restored one.
      const result = object?.status?.operations === undefined ? undefined : await probe(object);
      if (result !== undefined) return result;
      failure = stalled(progressOf(object), timeoutMs);
    } catch (cause) {
      if (!(
        cause instanceof TransportError ||
        (cause instanceof ApiError && (cause.code === 409 || cause.code >= 429))
      ))
        throw cause;
      failure = new OperationError("unavailable", `cannot use the API: ${messageOf(cause)}`, {
        remedy: "see `triarch status`",
        cause,
      });
    }
    return undefined;
  });
  if (found === undefined) throw failure;
  return found;
}

function stalled(state: RotationProgress | undefined, timeoutMs: number): OperationError {
  const remedies = {
    server: "start the server, or remove it with `triarch member remove`",
    agent: "start the agent, or pass --force to let it catch up when it returns",
    kubeconfig: "run `triarch kubeconfig renew` or `revoke` for each, or pass --force to invalidate them",
  };
  const kinds = [...new Set(state?.waitingFor?.map(({ kind }) => kind))];
  const cause = (state && describeWait(state)) || "making no progress";
  const remedy =
    kinds.length === 0 ? "see `triarch status` and the leader's log" : kinds.map((kind) => remedies[kind]).join("; ");
  return new OperationError("timeout", `after ${durationText(timeoutMs)} the rotation is still ${cause}`, {
    remedy: `${remedy}; ${continues}`,
  });
}
