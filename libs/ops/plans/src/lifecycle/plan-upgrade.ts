// Gives each host its turn to restart on the installed version.
//
// Invariants, which test/lifecycle.test.ts of @triarch/host checks:
//  U1. A server gets its turn only while every voter is ready, and no other host has one.
//  U2. Servers restart before agents, and the leader after the other servers.
//  U3. After a host has failed to return, no other host restarts until the administrator repeats the command,
//      unless it is an agent and the request has `force`.
//  U4. An agent has one turn, whatever it reports afterwards.
import { durationText } from "@triarch/reporting";
import type { OperationProgress } from "../model/operations.ts";
import { votersOf, type HostFacts } from "./hosts.ts";
import { isVersion } from "./versions.ts";

/** The longest turn of an agent with `force`. */
const forcedTurnMs = 30_000;

export interface UpgradeRequest {
  readonly id: string;
  readonly version: string;
  readonly hosts: readonly string[];
  /** How long a host may take to return, or a voter to become ready. */
  readonly timeoutMs: number;
  /** An agent that does not return is left behind. */
  readonly force?: boolean | undefined;
}

export interface UpgradeProgress extends OperationProgress {
  readonly id: string;
  readonly version: string;
  readonly phase: "Progressing" | "Complete" | "Failed";
  readonly message: string;
  /** The voter that is not ready, or the host that failed. */
  readonly host?: string | undefined;
  readonly remedy?: string | undefined;
  /** Agents take their turns by name, and this one has had its turn (U4). */
  readonly lastAgent?: string | undefined;
}

export interface UpgradeView {
  readonly request: UpgradeRequest;
  readonly progress: UpgradeProgress | undefined;
  /** Every server. Of the agents, the one that has the turn; without a turn, all. */
  readonly hosts: readonly HostFacts[];
  readonly leader: string;
  readonly mayTakeTurn: boolean;
  /** The age of `upgradeCondition(progress)`. */
  readonly waitedMs: number;
}

/** @returns undefined if it is malformed */
export function parseUpgradeRequest(value: unknown): UpgradeRequest | undefined {
  const { id, version, hosts, timeoutMs, force } = Object(value) as Readonly<Record<string, unknown>>;
  if (typeof id !== "string" || !isVersion(version) || typeof timeoutMs !== "number") return undefined;
  if (!Array.isArray(hosts) || !hosts.every((name) => typeof name === "string")) return undefined;
  return { id, version, hosts, timeoutMs, ...(force === true && { force }) };
}

/** What the upgrade waits for. */
export function upgradeCondition(progress: UpgradeProgress | undefined): string {
  return JSON.stringify([progress?.id, progress?.turn, progress?.host]);
}

/** U2. Standbys are first, because their failure costs the least. */
export function upgradeOrder(hosts: readonly HostFacts[], leader: string): readonly HostFacts[] {
  const rank = ({ name, role }: HostFacts): number => (name === leader ? 2 : { learner: 0, voter: 1, agent: 3 }[role]);
  return hosts.toSorted((left, right) => rank(left) - rank(right) || (left.name < right.name ? -1 : 1));
}

export function planUpgrade(view: UpgradeView): UpgradeProgress {
  const { request, progress } = view;
  const first: UpgradeProgress = { id: request.id, version: request.version, phase: "Progressing", message: "" };
  if (progress?.id !== request.id) return first;
  const started = progress.lastAgent === undefined ? first : { ...first, lastAgent: progress.lastAgent };
  if (progress.phase !== "Progressing") return progress; // U3
  if (progress.turn === undefined) return planNextTurn(view, started);
  const host = view.hosts.find(({ name }) => name === progress.turn);
  if (host === undefined) return started;
  const hasReturned = host.version === request.version && host.isReady;
  const isOverdue = request.force === true && view.waitedMs > Math.min(forcedTurnMs, request.timeoutMs);
  if (host.role === "agent" && (hasReturned || isOverdue)) return { ...started, lastAgent: host.name };
  if (hasReturned) return started;
  const restarting = { ...started, turn: host.name, message: `restarting ${host.name}` };
  // A server that has not begun postpones its restart while another voter is down. It keeps the turn, because it may
  // have begun since its last report.
  const isPostponed = host.role !== "agent" && host.isReady;
  const unready = isPostponed ? votersOf(view.hosts).find(({ isReady }) => !isReady) : undefined;
  if (unready !== undefined) return waitingFor(view, started, unready, host.name);
  if (progress.host !== undefined || view.waitedMs <= request.timeoutMs) return restarting;
  const cause = `did not return on ${request.version} within ${durationText(request.timeoutMs)}`;
  const remedy = `read logs/supervisor.log on ${host.name}, and start it there, if need be with the previous version installed`;
  return failed(started, host, cause, remedy);
}

function planNextTurn(view: UpgradeView, started: UpgradeProgress): UpgradeProgress {
  const { request, hosts } = view;
  const requested = new Set(request.hosts);
  const pending = hosts.filter(({ name, version }) => requested.has(name) && version !== request.version);
  const [next] = upgradeOrder(pending, view.leader).filter(
    ({ role, name }) => role !== "agent" || name > (started.lastAgent ?? ""),
  );
  if (next === undefined) return { ...started, phase: "Complete" };
  if (!view.mayTakeTurn) return { ...started, message: "waiting for another operation, or the end of a maintenance" };
  const unready = next.role === "agent" ? undefined : [...votersOf(hosts), next].find(({ isReady }) => !isReady); // U1
  if (unready !== undefined) return waitingFor(view, started, unready);
  if (next.installedVersion !== request.version) {
    if (next.role === "agent" && request.force === true) return { ...started, lastAgent: next.name };
    return failed(started, next, `does not have ${request.version} installed`, "install it there");
  }
  return { ...started, turn: next.name, message: `restarting ${next.name}` };
}

function waitingFor(view: UpgradeView, started: UpgradeProgress, unready: HostFacts, turn?: string): UpgradeProgress {
  if (view.progress?.host === unready.name && view.waitedMs > view.request.timeoutMs)
    return failed(started, unready, "is not ready", "bring it back, or remove it");
  const waiting = { ...started, host: unready.name, message: `waiting for ${unready.name} to be ready` };
  return turn === undefined ? waiting : { ...waiting, turn };
}

function failed(
  started: UpgradeProgress,
  { name, role, problem }: HostFacts,
  cause: string,
  remedy: string,
): UpgradeProgress {
  return {
    ...started,
    phase: "Failed",
    host: name,
    message: `${name} ${cause}${problem ? `: ${problem}` : ""}`,
    remedy: `${remedy}; then run \`triarch upgrade\` again${role === "agent" ? ", or pass --force to leave it behind" : ""}`,
  };
}
