// Admits hosts to maintenance, in which an administrator may turn them off at any moment.
//
// Invariants, which test/lifecycle.test.ts of @triarch/host checks:
//  M1. A voter is admitted only while the ready voters that are not in maintenance are a majority without it.
//  M2. While a voter is in maintenance, this operation has the turn, so that no other one takes a second voter down.
import type { OperationProgress } from "../model/operations.ts";
import type { DrainOptions } from "../volumes/drain-plan.ts";
import { namesOf, votersOf, type HostFacts, type ServerFacts } from "./hosts.ts";

export interface MaintenanceRequest {
  readonly hosts: readonly (DrainOptions & { readonly name: string; readonly id: string })[];
}

export interface HostMaintenance {
  readonly name: string;
  readonly id: string;
  readonly phase: "Waiting" | "Rejected" | "Draining" | "Drained";
  readonly message: string;
  /** Its Node was cordoned before, and stays so afterwards. */
  readonly wasCordoned?: boolean | undefined;
  /** A volume cannot leave until the operator acts. */
  readonly isBlocked?: boolean | undefined;
}

export interface MaintenanceProgress extends OperationProgress {
  readonly hosts: readonly HostMaintenance[];
}

export interface MaintenanceView {
  readonly request: MaintenanceRequest;
  readonly progress: MaintenanceProgress | undefined;
  readonly servers: readonly HostFacts[];
  readonly mayTakeTurn: boolean;
  /** The requested hosts whose Nodes are cordoned. */
  readonly cordoned: readonly string[];
}

/** Malformed entries are left out. A name becomes part of request paths. */
export function parseMaintenanceRequest(value: unknown): MaintenanceRequest {
  const { hosts } = Object(value) as { readonly hosts?: unknown };
  const entries = (Array.isArray(hosts) ? hosts : []).flatMap((entry: unknown) => {
    const { name, id, movesAllVolumes, acceptsDowntime } = Object(entry) as Readonly<Record<string, unknown>>;
    const options = {
      ...(movesAllVolumes === true && { movesAllVolumes }),
      ...(acceptsDowntime === true && { acceptsDowntime }),
    };
    return typeof name === "string" && /^[a-z0-9][a-z0-9.-]*$/.test(name) && typeof id === "string"
      ? { name, id, ...options }
      : [];
  });
  return { hosts: [...new Map(entries.map((entry) => [entry.name, entry])).values()] };
}

export function isAdmitted({ phase }: HostMaintenance): boolean {
  return phase === "Draining" || phase === "Drained";
}

/** @returns undefined if no host is requested */
export function planMaintenance(view: MaintenanceView): MaintenanceProgress | undefined {
  const { request, progress, servers, mayTakeTurn } = view;
  const isVoter = ({ name }: { readonly name: string }) => votersOf(servers).some((voter) => voter.name === name);
  const stored = (name: string) => progress?.hosts.find((host) => host.name === name);
  const admitted = request.hosts.flatMap(({ name }) => stored(name) ?? []).filter(isAdmitted);
  const hosts: HostMaintenance[] = [];
  for (const { name, id, movesAllVolumes } of request.hosts) {
    const previous = stored(name);
    if (previous !== undefined && (isAdmitted(previous) || (previous.phase === "Rejected" && previous.id === id))) {
      // A host that is drained may still have the volumes that no pod uses.
      const isReopened = previous.phase === "Drained" && previous.id !== id && movesAllVolumes === true;
      hosts.push({ ...previous, id, ...(isReopened && { phase: "Draining" }) });
      continue;
    }
    const entry = { name, id, ...(isVoter({ name }) ? admitVoter(view, name, admitted) : undefined) };
    const draining = { phase: "Draining", message: "", wasCordoned: view.cordoned.includes(name) } as const;
    const host = { ...draining, ...entry };
    hosts.push(host);
    if (isAdmitted(host)) admitted.push(host);
  }
  return hosts.length === 0 ? undefined : { hosts, turn: mayTakeTurn ? admitted.find(isVoter)?.name : undefined }; // M2
}

/** M1. @returns undefined if it is admitted */
function admitVoter(
  { servers, mayTakeTurn }: MaintenanceView,
  name: string,
  admitted: readonly HostMaintenance[],
): Pick<HostMaintenance, "phase" | "message"> | undefined {
  if (!mayTakeTurn) return { phase: "Waiting", message: "waiting for another operation" };
  const voters = votersOf(servers);
  const others = voters.filter((voter) => voter.name !== name);
  const away = others.filter((voter) => admitted.some((host) => host.name === voter.name));
  const unready = others.filter((voter) => !voter.isReady && !away.includes(voter));
  const remaining = others.length - away.length - unready.length;
  if (remaining * 2 > voters.length) return undefined;
  const causes = [
    `without ${name}, ${remaining} of ${voters.length} voters would remain, which is no quorum`,
    ...(away.length > 0 ? [`in maintenance: ${namesOf(away)}`] : []),
    ...(unready.length > 0 ? [`not ready: ${namesOf(unready)}`] : []),
  ];
  return { phase: "Rejected", message: causes.join("; ") };
}

/** The voter to which a leader in maintenance hands over. Undefined if the leader may stay, or no other voter is fit. */
export function successorOf(
  leader: string,
  servers: readonly ServerFacts[],
  inMaintenance: readonly string[],
): ServerFacts | undefined {
  if (!inMaintenance.includes(leader)) return undefined;
  return votersOf(servers).find(({ name, isReady }) => isReady && !inMaintenance.includes(name));
}
