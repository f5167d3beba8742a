// Keeps the holder records (ADR 23): a kubelet reports what it runs, and learns which of its new pods may start.
// Two API servers can decide on rivals at once. Each writes its record before it reads the others for the last time, so at
// least one of them sees the other.
import {
  badRequest,
  forbiddenRequest,
  holdingOf,
  localPathNode,
  methodNotAllowed,
  StatusError,
  type PersistentVolume,
  type Pod,
} from "@triarch/apimachinery";
import { holderIdOf, nodeNameOf } from "@triarch/auth";
import { parseUntrustedJson } from "@triarch/base";
import {
  claimsOf,
  describeRival,
  heldPodOf,
  isSupersededBy,
  mayRunTwice,
  mayShare,
  reportedPodsMax,
  rivalsOf,
  type HeldPod,
  type HolderRecord,
  type HolderReport,
  type HolderResponse,
  type PodName,
  type Rival,
} from "@triarch/failover";
import { jsonResponse, type ApiRequest, type ApiResponse } from "../request/response.ts";
import type { HolderStore } from "../registry/holder-store.ts";

/** Earlier machines of a name stay on record until they are known to be off. Past this many, no new one holds a pod. */
const machinesPerNodeMax = 16;
const textLengthMax = 253;

/** A pod that the API has on the reporting node. */
interface BoundPod {
  readonly pod: Pod;
  readonly volumeOf: (claim: string) => PersistentVolume | undefined;
  /** Undefined if it may run twice. */
  readonly held: HeldPod | undefined;
}

/** A node may report for itself. Any other caller has been authorized for the path. */
export async function handleHolderReport(store: HolderStore, request: ApiRequest): Promise<ApiResponse> {
  if (request.method !== "POST") throw new StatusError(methodNotAllowed());
  const report = parseReport(request.body);
  const caller = nodeNameOf(request.user);
  if (caller !== undefined && caller !== report.node)
    throw new StatusError(forbiddenRequest({ group: "", resource: "nodes" }, report.node, `the caller is ${caller}`));
  return jsonResponse(await recordReport(store, report));
}

async function recordReport(store: HolderStore, report: HolderReport): Promise<HolderResponse> {
  const { node } = report;
  const id = holderIdOf(report);
  const stored = await store.records();
  const { record: own = { id, node, pods: [] }, version = "" } = stored.find(({ record }) => record.id === id) ?? {};
  if (report.version !== version) return { kind: "outdated", version };
  const superseded = stored.filter(({ record }) => isSupersededBy(record, own));
  const othersIn = (all: typeof stored): HolderRecord[] =>
    all.map(({ record }) => record).filter((record) => record.id !== id && !isSupersededBy(record, own));
  const others = othersIn(stored);

  const listed = new Map(own.pods.map((pod) => [pod.uid, pod]));
  const isUnknown = own.unknown !== undefined || superseded.length > 0;
  const unlisted = report.running.filter(({ uid }) => isUnknown || !listed.has(uid));
  const [found = [], wanted = []] = await Promise.all(
    [unlisted, report.wanted].map((names) => Promise.all(names.map((name) => readBoundPod(store, node, name)))),
  );
  // The API cannot tell which claims a pod of the lost history has, so the machine stays unknown until that has ended.
  const staysUnknown = isUnknown && found.includes(undefined);
  const isCrowded = version === "" && others.filter((other) => other.node === node).length >= machinesPerNodeMax;

  const obstacles = new Map<string, string>();
  const decide = async (bound: BoundPod | undefined, { uid }: PodName): Promise<readonly BoundPod[]> => {
    let obstacle: string | undefined;
    if (bound === undefined) obstacle = "the API does not have it on this node";
    else if (hasLeft(bound, node)) obstacle = "its volume is now on another node";
    else if (staysUnknown) obstacle = "this node is still stopping pods that the restored cluster does not have";
    else if (bound.held === undefined) return [];
    else if (isCrowded) obstacle = `too many earlier machines named ${node} are not known to be off`;
    else obstacle = await obstacleAmong(store, others, bound, listed.has(uid));
    if (obstacle !== undefined) obstacles.set(uid, obstacle);
    return bound === undefined || obstacle !== undefined ? [] : [bound];
  };
  const granted = (await Promise.all(report.wanted.map((name, i) => decide(wanted[i], name)))).flat();

  const kept = report.running.flatMap(({ uid }) => listed.get(uid) ?? []);
  const added = isCrowded ? [] : [...found, ...granted].flatMap((bound) => bound?.held ?? []);
  const pods = [...new Map([...kept, ...added].map((pod) => [pod.uid, pod])).values()];
  const grants = (own.grants ?? 0) + granted.length;
  const written = await store.replace(
    { id, node, pods, grants, unknown: staysUnknown ? own.unknown : undefined },
    version,
  );
  if (written === undefined) return { kind: "outdated", version };
  if (!staysUnknown) await Promise.all(superseded.map((entry) => store.delete(entry)));

  const latest = granted.length === 0 ? [] : othersIn(await store.records());
  const confirm = async (bound: BoundPod): Promise<void> => {
    const obstacle = await obstacleAmong(store, latest, bound, true);
    if (obstacle !== undefined) obstacles.set(bound.pod.metadata?.uid ?? "", obstacle);
  };
  await Promise.all(granted.map(confirm));
  return { kind: "recorded", version: written, obstacles: Object.fromEntries(obstacles) };
}

async function readBoundPod(store: HolderStore, node: string, name: PodName): Promise<BoundPod | undefined> {
  const pod = await store.pod(name);
  if (pod?.metadata?.uid !== name.uid || pod.spec?.nodeName !== node) return undefined;
  const volumes = new Map(await Promise.all(claimsOf(pod).map(async (key) => [key, await store.volume(key)] as const)));
  const volumeOf = (claim: string): PersistentVolume | undefined => volumes.get(claim);
  return { pod, volumeOf, held: heldPodOf(pod, volumeOf) };
}

async function obstacleAmong(
  store: HolderStore,
  others: readonly HolderRecord[],
  bound: BoundPod,
  isListed: boolean,
): Promise<string | undefined> {
  const isSharing = async (rival: Rival): Promise<boolean> => {
    if (rival.by !== "claim") return false;
    const name = rival.record.node;
    const [pod, node, heartbeat] = await Promise.all([store.pod(rival.pod), store.node(name), store.heartbeat(name)]);
    return mayShare({ ...bound, isListed }, rival, { pod, node, heartbeat });
  };
  // A machine that has not reported can have started a pod with a local volume only if that could move there.
  const canMove = (volume: PersistentVolume): boolean => (holdingOf(volume)?.keepers?.length ?? 0) > 1;
  const isBoundToNode = mayRunTwice(bound.pod, bound.volumeOf) && !volumesOf(bound).some(canMove);
  for (const rival of bound.held === undefined ? [] : rivalsOf(bound.held, others))
    if (!(rival.by === "unknown" && isBoundToNode) && !(await isSharing(rival))) return describeRival(rival);
  return undefined;
}

function hasLeft(bound: BoundPod, node: string): boolean {
  return volumesOf(bound).some((volume) => holdingOf(volume) !== undefined && localPathNode(volume) !== node);
}

function volumesOf({ pod, volumeOf }: BoundPod): readonly PersistentVolume[] {
  return claimsOf(pod).flatMap((claim) => volumeOf(claim) ?? []);
}

/** @throws StatusError 400 */
function parseReport(body: Uint8Array): HolderReport {
  const isText = (value: unknown): boolean => typeof value === "string" && value.length <= textLengthMax;
  const isPod = ({ uid, namespace, name }: PodName): boolean => [uid, namespace, name].every(isText);
  const isList = (list: readonly PodName[]): boolean => list.length <= reportedPodsMax && list.every(isPod);
  try {
    const report = parseUntrustedJson(new TextDecoder().decode(body)) as HolderReport;
    const { node, secret, version, running, wanted } = report;
    if ([node, secret, version].every(isText) && [running, wanted].every(isList)) return report;
  } catch {
    // The message below covers it.
  }
  throw new StatusError(badRequest(`the body is not a holder's report with at most ${reportedPodsMax} pods in a list`));
}
