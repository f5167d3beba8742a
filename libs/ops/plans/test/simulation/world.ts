// Machines, disks, stores and a network, as far as the plans can tell them apart. Raft is reduced to its quorum rule.
import type { Settings } from "@triarch/apimachinery";
import type { DesiredHost, QuorumMember } from "../../src/model/desired.ts";
import type { ServerEndpoint } from "../../src/model/endpoint.ts";
import type { Incarnation } from "../../src/model/incarnation.ts";

import type { Peer, ProcessGroup, StoreTag } from "../../src/model/observed.ts";
import type { HostState } from "../../src/model/plan.ts";
import type { RolloutStatus } from "../../src/rollout/plan-rollout.ts";
import type { SharedSettings } from "../../src/settings/shared-settings.ts";

export const yearMs = 365 * 86_400_000;

export interface Disk {
  tag?: StoreTag;
  /** Whose data it holds. */
  data?: { readonly storeId: string; readonly memberId: string; readonly hasLog: boolean };
}

export interface SimulatedMachine {
  desired: DesiredHost;
  disk: Disk;
  /** The disk that is not mounted. */
  unmounted?: Disk | undefined;
  address: string;
  clockOffsetMs: number;
  side: number;
  certificate?: { readonly issuedAtMs: number; readonly address: string };
  isCopy?: boolean;
  joinUrl?: string | undefined;
  run?: Run | undefined;
}

/** What a crash of the machine loses. */
export interface Run {
  readonly id: string;
  /** What each started group was started with. */
  readonly groups: Map<ProcessGroup, string>;
  readonly callers: Map<string, Peer>;
  readonly notices: Incarnation[];
  apiserver?:
    | { readonly memberId: string; readonly storeId: string; readonly settings: Settings; readonly sinceMs: number }
    | undefined;
  trialSinceMs: number;
  state: HostState;
}

export interface Store {
  readonly id: string;
  members: QuorumMember[];
  /** It leads for as long as it can. Undefined: the first machine that can. */
  leaderId?: string | undefined;
  cluster: {
    spec: SharedSettings;
    generation: number;
    status: RolloutStatus | undefined;
  };
}

/** An invariant violation. */
export class Violation extends Error {}

export const urlOf = (address: string) => `https://${address}:1`;

export function endpointOf({ name, address, membership }: Omit<DesiredHost, "endpoint">): ServerEndpoint {
  const url = urlOf(address.current);
  const ids =
    membership.kind === "member" ? { id: membership.id, ...(address.moves > 0 && { moves: address.moves }) } : {};
  return { name, apiUrl: url, etcdUrl: url, peerUrl: url, ...ids };
}

/** Whether the URL that `from` has for the member is that of `to`. */
function dials(from: SimulatedMachine, member: QuorumMember, to: SimulatedMachine): boolean {
  const moved = from.desired.servers.find(({ id, moves = 0 }) => id === member.id && moves > 0);
  return (moved ?? member).peerUrl === urlOf(to.address);
}

export class World {
  readonly machines: SimulatedMachine[] = [];
  readonly stores = new Map<string, Store>();
  /** Members that have held data. None of them may start without it. */
  readonly startedMembers = new Set<string>();
  nowMs = 50 * yearMs;
  #ids = 0;

  nextId(prefix: string): string {
    return `${prefix}${String(++this.#ids).padStart(3, "0")}`;
  }

  boot(machine: SimulatedMachine): void {
    const state = { kind: "starting", message: "" } as const;
    machine.run ??= {
      id: this.nextId("run"),
      groups: new Map(),
      callers: new Map(),
      notices: [],
      trialSinceMs: this.nowMs,
      state,
    };
  }

  /** Both run, share a side of the partition, and accept each other's certificates by their own clocks. */
  reaches(from: SimulatedMachine, to: SimulatedMachine): boolean {
    const accepts = (verifier: SimulatedMachine, { certificate }: SimulatedMachine) => {
      const ageMs = this.nowMs + verifier.clockOffsetMs - (certificate?.issuedAtMs ?? Infinity);
      return ageMs >= 0 && ageMs < yearMs;
    };
    return to.run !== undefined && from.side === to.side && accepts(from, to) && accepts(to, from);
  }

  /** Its server has finished starting, on its own store, with settings that work. */
  isServerUp({ run, disk, desired, address }: SimulatedMachine): boolean {
    const server = run?.apiserver;
    if (server === undefined || this.nowMs === server.sinceMs || server.settings.timing === "broken") return false;
    const hasOwnDisk =
      (disk.data?.memberId ?? (disk.tag?.phase === "blank" ? server.memberId : "")) === server.memberId;
    return hasOwnDisk && desired.address.current === address;
  }

  /** The store, if this machine's server exchanges Raft messages with a majority of its voters, itself included. */
  quorumOf(machine: SimulatedMachine): Store | undefined {
    const { storeId = "", memberId } = machine.run?.apiserver ?? {};
    const store = this.stores.get(storeId);
    const own = store?.members.find(({ id }) => id === memberId);
    if (store === undefined || own === undefined || !this.isServerUp(machine)) return undefined;
    const isLinked = (other: SimulatedMachine, member: QuorumMember) =>
      other === machine ||
      (this.reaches(machine, other) && dials(machine, member, other) && dials(other, own, machine));
    const isPresent = (voter: QuorumMember) =>
      this.machines.some(
        (other) =>
          other.run?.apiserver?.memberId === voter.id &&
          other.disk.data !== undefined &&
          this.isServerUp(other) &&
          isLinked(other, voter),
      );
    const voters = store.members.filter(({ isLearner }) => !isLearner);
    return voters.filter(isPresent).length * 2 > voters.length ? store : undefined;
  }

  hasQuorum(storeId: string): boolean {
    return this.machines.some((machine) => this.quorumOf(machine)?.id === storeId);
  }

  describe(): readonly string[] {
    const machines = this.machines.map(({ desired: { name, address, membership, servers }, disk, run, ...machine }) => {
      const known = servers.map(({ id, peerUrl }) => `${id}=${peerUrl}`);
      const state = { membership: { ...membership, initialMembers: undefined }, disk, state: run?.state, known };
      return `${name} at ${machine.address}, recorded as ${address.current}: ${JSON.stringify(state)}`;
    });
    return [...machines, ...[...this.stores.values()].map(({ id, members }) => `${id}: ${JSON.stringify(members)}`)];
  }

  /** Time passes: servers write their logs, and learners copy the state and publish their names. */
  tick(): void {
    this.nowMs += 5_000;
    for (const machine of this.machines) {
      const { memberId, storeId } = machine.run?.apiserver ?? {};
      const store = this.stores.get(storeId ?? "");
      if (memberId === undefined || store === undefined || !this.isServerUp(machine)) continue;
      const isLearner = store.members.find(({ id }) => id === memberId)?.isLearner;
      if (machine.disk.data === undefined && isLearner !== false && this.quorumOf(machine) === undefined) continue;
      machine.disk.data = { storeId: store.id, memberId, hasLog: true };
      this.startedMembers.add(memberId);
      store.members = store.members.map((member) =>
        member.id === memberId ? { ...member, name: machine.desired.name } : member,
      );
    }
  }
}
