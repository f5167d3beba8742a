// What a forecast says. It is also the form of `-o json`, so fields are only added.
import type { Cause } from "./causes.ts";

/** "unknown": a program or a setting decides that the forecast cannot run. */
export type Outcome = "serves" | "moves" | "unknown" | "waits" | "unplaceable";

export interface WorkloadId {
  readonly namespace: string;
  readonly kind: string;
  readonly name: string;
}

export interface WorkloadForecast extends WorkloadId {
  readonly outcome: Outcome;
  /** For how long requests may fail. Absent if that has no bound. */
  readonly seconds?: number;
  /** For one that serves: why it does not regain all of its pods. */
  readonly causes: readonly Cause[];
}

export interface LossForecast {
  readonly kind: "machine" | "zone" | "servers";
  /** Empty for all servers. */
  readonly name: string;
  readonly machines: readonly string[];
  readonly keepsQuorum: boolean;
  /** Only those that lose a pod, or something that they may need. */
  readonly workloads: readonly WorkloadForecast[];
  /** Those whose volume is on these machines. */
  readonly claims: readonly ClaimForecast[];
}

export interface ClaimForecast {
  readonly namespace: string;
  readonly name: string;
  readonly size: string;
  /** What remains of its files. A loss now would cost the writes of the last `ageMs`. Absent: they are lost. */
  readonly savedCopy?: { readonly ageMs: number; readonly isPoint: boolean };
  /** It has a saved copy, but the key for that would be lost with the servers. */
  readonly lacksKey?: true;
  /** One that survives the loss. */
  readonly standby?: StandbyForecast;
}

export interface StandbyForecast {
  readonly node: string;
  /** The writes that it lacks at most: its lag, or its present age if that is greater. */
  readonly ageMs: number;
  /** It takes over without `triarch volume promote`. */
  readonly isAutomatic: boolean;
}

export interface Forecast {
  readonly workloads: readonly WorkloadId[];
  readonly losses: readonly LossForecast[];
  /** What the loss of all machines at once would do to each claim whose volume is on one. */
  readonly claims: readonly ClaimForecast[];
  /** The CSI drivers whose volumes are taken to survive every loss. */
  readonly drivers: readonly string[];
  /** The nodes that hold a commitment of node failover, and have no watchdog to keep it if triarch cannot. */
  readonly nodesWithoutWatchdog: readonly string[];
  /** Those with no pod on a node, and one that fits on none. No loss lists them. Absent if there is none. */
  readonly down?: readonly DownWorkload[];
  /** What a user who is no administrator cannot read. */
  readonly unknown?: readonly string[];
}

export interface DownWorkload extends WorkloadId {
  /** Those that have its volumes. */
  readonly machines: readonly string[];
}

const namedNodesMax = 20;

export function isLasting({ outcome }: WorkloadForecast): boolean {
  return outcome === "waits" || outcome === "unplaceable";
}

export function idText({ namespace, kind, name }: WorkloadId): string {
  return `${kind} ${namespace}/${name}`;
}

export function driversText({ drivers }: Forecast): string | undefined {
  if (drivers.length === 0) return undefined;
  return `This assumes that the volumes of ${drivers.join(", ")} stay available. Only that storage system knows which machines hold their data.`;
}

export function watchdogText({ nodesWithoutWatchdog: nodes }: Forecast): string | undefined {
  if (nodes.length === 0) return undefined;
  const more = nodes.length > namedNodesMax ? ` and ${nodes.length - namedNodesMax} more` : "";
  return `There is no watchdog on ${nodes.slice(0, namedNodesMax).join(", ")}${more}. If both the guard and the kubelet of such a node hang while it is cut off, a fenced pod can run twice. Run \`triarch service install --watchdog-device softdog\` there, unless it is a container.`;
}

export function lossTitle({ kind, name }: LossForecast): string {
  return kind === "servers" ? "all servers" : `${kind} ${name}`;
}

export function outcomeText({ outcome, seconds, causes }: WorkloadForecast): string {
  const mustRecover = causes.some(({ code }) => code === "recovery");
  const texts = {
    serves: "keeps serving",
    moves: `down for up to ${seconds} s${mustRecover ? ", plus its recovery" : ""}`,
    unknown: "cannot be known",
    waits: "waits for the machine",
    unplaceable: "cannot be placed",
  };
  return texts[outcome];
}

export function claimText({ namespace, name, size }: ClaimForecast): string {
  return `${namespace}/${name} (${size})`;
}

export function filesText({ standby, savedCopy, lacksKey }: ClaimForecast): string {
  if (standby !== undefined) {
    const { node, ageMs, isAutomatic } = standby;
    const age = ageMs <= 120_000 ? `${Math.ceil(ageMs / 1_000)} s` : ageText(ageMs);
    return `back from its standby on ${node} ${isAutomatic ? "by itself" : "with `triarch volume promote`"}, without the writes of the last ${age}`;
  }
  if (lacksKey) return "lost: only the servers have the key of its copy; run `triarch recovery-key export FILE`";
  if (savedCopy === undefined) return "lost";
  const doubt = savedCopy.isPoint ? "" : "; the copy is no point, so a database may not open from it";
  return `restorable, without the writes of the last ${ageText(savedCopy.ageMs)}${doubt}`;
}

/** Rounded up, so that it never understates a loss. */
function ageText(ageMs: number): string {
  const minutes = Math.max(1, Math.ceil(ageMs / 60_000));
  return minutes <= 120 ? `${minutes} min` : `${Math.ceil(minutes / 60)} h`;
}

/** Each workload counts once, with the worst that any one machine can do to it. */
export function summaryLine({ workloads, losses, down = [] }: Forecast): string {
  const single = losses.filter(({ kind }) => kind === "machine");
  const affected = [
    ...Map.groupBy(
      single.flatMap((loss) => loss.workloads),
      idText,
    ).values(),
  ];
  const worstOf = (all: readonly WorkloadForecast[]): "lasting" | Outcome | undefined =>
    all.some(isLasting)
      ? "lasting"
      : (["unknown", "moves"] as const).find((kind) => all.some(({ outcome }) => outcome === kind));
  const { lasting = [], unknown = [], moves = [] } = Object.groupBy(affected, (all) => worstOf(all) ?? "serves");
  const secondsMax = moves.flat().reduce((longest, { seconds = 0 }) => Math.max(longest, seconds), 0);
  const serving = workloads.length - lasting.length - unknown.length - moves.length;
  const claims = single.flatMap((loss) => loss.claims);
  const agesMs = claims.flatMap(({ standby, savedCopy }) => (standby ?? savedCopy)?.ageMs ?? []);
  const claimCount = claims.length - agesMs.length;
  const ageMsMax = agesMs.reduce((oldest, ageMs) => Math.max(oldest, ageMs), 0);
  const parts = [
    `${serving} of ${workloads.length} workloads keep serving`,
    moves.length > 0 && `${moves.length} may be down for up to ${secondsMax} s`,
    lasting.length > 0 && `${lasting.length} may stay down`,
    unknown.length > 0 && `${unknown.length} cannot be known`,
    claimCount > 0 && `${claimCount} ${claimCount === 1 ? "claim has" : "claims have"} no second copy`,
    agesMs.length > 0 &&
      `${agesMs.length} ${agesMs.length === 1 ? "claim" : "claims"} may lose the writes of up to ${ageText(ageMsMax)}`,
  ];
  const already = down.length === 0 ? "" : `; ${down.length} more ${down.length === 1 ? "is" : "are"} down already`;
  return `if any one machine is lost, ${parts.filter(Boolean).join(", ")}${already}`;
}
