// A set of machines that fail together, and how the guards and the node controller would react. The results come from their
// own functions, given the evidence that they would find.
import type { Node, Pod } from "@triarch/apimachinery";
import { Bond, expiryMsOf, guardTiming, isMinority, planVerdict, type GuardRecord } from "@triarch/failover";
import {
  defaultEvictionLimits,
  nameOf,
  nodeReadiness,
  planNodeTaints,
  zoneEvictionRate,
  zoneOf,
} from "@triarch/reconcile";
import type { ClusterState } from "./cluster-state.ts";

/** For the controller manager's Lease to expire, if the lost server held it. */
const takeoverMs = 15_000;
/** The witnesses renew twice, and the controller polls. */
const hearingMs = 3 * guardTiming.renewMs;
const epoch = { ms: 0, text: "1970-01-01T00:00:00Z" };

export class Loss {
  readonly machines: ReadonlySet<string>;
  readonly keepsQuorum: boolean;
  /** By name: the lost Nodes with the taints that they get, as of the time 0. */
  readonly nodes: ReadonlyMap<string, Node>;
  readonly #state: ClusterState;
  readonly #guards: ReadonlyMap<string, GuardRecord>;
  readonly #survivors: ReadonlySet<string>;
  readonly takeoverMs: number;

  constructor(state: ClusterState, machines: readonly string[]) {
    const lost = new Set(machines);
    const voters = state.servers.filter(({ isVoter }) => isVoter);
    this.machines = lost;
    this.keepsQuorum = 2 * voters.filter(({ name, isUp }) => isUp && !lost.has(name)).length > voters.length;
    this.nodes = new Map(
      state.nodes.filter((node) => lost.has(nameOf(node))).map((node) => [nameOf(node), unreachable(node)]),
    );
    this.#state = state;
    this.#guards = new Map(state.guards.map((record) => [record.node, record]));
    const heard = state.nodes.filter((node) => nodeReadiness(node) !== "Unknown").map(nameOf);
    this.#survivors = new Set(heard.filter((name) => !lost.has(name)));
    this.takeoverMs = state.servers.some(({ name }) => lost.has(name)) ? takeoverMs : 0;
  }

  /** When the node has its NoExecute taint, if it is the last of its zone to get one. Infinity: never. */
  taintedAfterMs(node: Node): number {
    const { nodes, nodeFailoverMs = Infinity, nodeMonitorGraceMs } = this.#state;
    const isEarly = isMinority({ silent: this.nodes.size, all: this.nodes.size + this.#survivors.size });
    const detectedMs = Math.min(nodeMonitorGraceMs, isEarly ? nodeFailoverMs : Infinity);
    const zone = nodes.filter((other) => zoneOf(other) === zoneOf(node));
    const lostCount = zone.filter((other) => this.machines.has(nameOf(other))).length;
    const ready = zone.filter((other) => nodeReadiness(other) === "True" && !this.machines.has(nameOf(other))).length;
    const rate = zoneEvictionRate({ ready, notReady: zone.length - ready }, defaultEvictionLimits);
    return rate === 0 ? Infinity : this.takeoverMs + detectedMs + (1_000 * (lostCount - 1)) / rate;
  }

  /** @returns when the lost node is proven to have stopped these pods, or why it never is */
  proofAfterMs(node: string, pods: readonly Pod[]): number | string {
    const record = this.#guards.get(node);
    if (record === undefined) return "the node runs no guard";
    // A change that makes a running pod fenced counts only from the guard's next renewal.
    if (pods.some(({ metadata }) => record.commitment?.kept.includes(metadata?.uid ?? "")))
      return "its guard has not yet committed to stopping the pod";
    const plan = planVerdict(record, {
      roster: this.#state.roster,
      atExpiry: this.#guards,
      current: (name) => {
        const other = this.#guards.get(name);
        if (other === undefined || !this.#survivors.has(name)) return other;
        const ledgerAgeMs = (other.ledgerAgeMs ?? 0) + expiryMsOf(record);
        return { ...other, renewal: other.renewal + 2, ledgerAgeMs, ports: { [node]: "gone" } };
      },
      hearingMs: Infinity,
      hasOwnKernel: true,
      silentMs: { guard: expiryMsOf(record), machine: expiryMsOf(record) },
    });
    return "reason" in plan ? plan.reason : this.takeoverMs + expiryMsOf(record) + hearingMs;
  }

  /** Whether a surviving node loses its lease. */
  stopsFencedPods(node: string): boolean {
    const commitment = this.#guards.get(node)?.commitment;
    if (this.keepsQuorum || commitment === undefined) return false;
    const excluded = [node, ...(commitment.excluded ?? [])];
    const witnesses = (this.#state.roster?.witnesses ?? []).filter((witness) => !excluded.includes(witness.node));
    const bond = new Bond(undefined);
    bond.acknowledged({ commitment, witnesses }, 0);
    bond.runsEnded(witnesses.filter((witness) => this.#survivors.has(witness.node)));
    return bond.standing !== "free";
  }
}

function unreachable(node: Node): Node {
  const silent: Node = { ...node, status: { ...node.status, conditions: [{ type: "Ready", status: "Unknown" }] } };
  const taints = planNodeTaints(silent, true, epoch) ?? node.spec?.taints ?? [];
  return { ...silent, spec: { ...node.spec, taints: taints.map((taint) => ({ ...taint, timeAdded: epoch.text })) } };
}
