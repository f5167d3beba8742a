// A cloud, a cluster and a leading server, for planPool to run against.
import type { Rng } from "@triarch/base";
import {
  planPool,
  poolPolicy,
  type CallState,
  type NodePoolSpec,
  type PoolMachine,
  type PoolPlan,
} from "../../src/index.ts";

const stepMs = 10_000;
type Call = { phase: string; state: CallState; endsAtMs: number; finish: () => CallState };

export class World {
  nowMs = 0;
  spec: NodePoolSpec;
  isDeleting = false;
  /** The provider's program prints nothing, and succeeds. */
  isListEmpty = false;
  status: PoolPlan["status"] = { desired: 0, ready: 0, state: "Progressing", message: "", machines: [] };
  /** The machines that exist, and when each will have joined. */
  readonly cloud = new Map<string, number>();
  readonly nodes = new Map<string, { isReady: boolean; isCordoned: boolean }>();
  /** The chance that a provider call fails, or takes effect only after it has timed out. */
  flakiness = 0;
  drainResult = "";
  idle: string | undefined;
  /** By machine. */
  readonly claims = new Map<string, readonly string[]>();
  readonly movable = new Set<string>();
  readonly #rng: Rng;
  #late: { name: string; atMs: number }[] = [];
  #calls = new Map<string, Call>();
  #sinceMs = new Map<string, number>();
  #named = 0;

  constructor(spec: Omit<NodePoolSpec, "provider">, rng: Rng) {
    this.spec = { ...spec, provider: { type: "exec", name: "cloud" } };
    this.#rng = rng;
  }

  get policy() {
    const metadata = { name: "pool", ...(this.isDeleting && { deletionTimestamp: "2026-01-01T00:00:00Z" }) };
    return poolPolicy({ metadata, spec: this.spec });
  }

  names(phase: PoolMachine["phase"]): string[] {
    return this.status.machines.filter((machine) => machine.phase === phase).map(({ name }) => name);
  }

  kill(name: string): void {
    const node = this.nodes.get(name);
    if (node !== undefined) node.isReady = false;
  }

  /** The calls of the lost leader may still take effect. */
  changeLeader(): void {
    for (const call of this.#calls.values()) if (call.state.kind === "running" && this.#rng.next() < 0.5) call.finish();
    this.#calls = new Map();
    this.#sinceMs = new Map();
  }

  run(minutes: number): void {
    for (let ms = 0; ms < minutes * 60_000; ms += stepMs) this.step();
  }

  step(): PoolPlan {
    this.nowMs += stepMs;
    this.#advanceCloud();
    const key = ({ name, phase }: PoolMachine) => `${name} ${phase}`;
    const { machines } = this.status;
    this.#sinceMs = new Map(machines.map((machine) => [key(machine), this.#sinceMs.get(key(machine)) ?? this.nowMs]));
    const plan = planPool({
      policy: this.policy,
      isDeleting: this.isDeleting,
      status: this.status,
      nodes: new Map([...this.nodes].map(([name, node]) => [name, { ...node, isPrepared: true, zone: undefined }])),
      listed: new Set(this.isListEmpty ? [] : this.cloud.keys()),
      createsMax: 16,
      callOf: (machine) => this.#stateOf(machine),
      ageMsOf: (machine) => this.nowMs - (this.#sinceMs.get(key(machine)) ?? this.nowMs),
      drains: new Map(this.names("Draining").map((name) => [name, this.drainResult])),
      wanted: [],
      idle: this.idle,
      idleWithClaims: new Set([...this.claims.keys()].filter((name) => name === this.idle)),
      claims: this.claims,
      movable: this.movable,
      newMachine: () => ({ name: `m${this.#named++}` }),
    });
    this.status = plan.status;
    for (const machine of plan.created) this.#start(machine, () => this.#create(machine.name));
    if (plan.status.state !== "Paused") for (const machine of plan.status.machines) this.#act(machine);
    return plan;
  }

  #stateOf({ name, phase }: PoolMachine): CallState | undefined {
    const call = this.#calls.get(name);
    return call?.phase === phase ? call.state : undefined;
  }

  #act(machine: PoolMachine): void {
    const { name, phase, mustUncordon } = machine;
    const node = this.nodes.get(name);
    if (node !== undefined && (phase === "Draining" || mustUncordon)) node.isCordoned = phase === "Draining";
    if (phase !== "Deleting" && phase !== "Abandoned") return;
    if (this.#stateOf(machine)?.kind === "succeeded") {
      if (phase === "Deleting") this.nodes.delete(name);
    } else if (this.#calls.get(name)?.state.kind !== "running") {
      this.#start(machine, () => this.#delete(name));
    }
  }

  #start({ name, phase }: PoolMachine, finish: () => CallState): void {
    this.#calls.set(name, { phase, state: { kind: "running" }, endsAtMs: this.nowMs + this.#rng.int(60_000), finish });
  }

  #create(name: string): CallState {
    if (this.#rng.next() >= this.flakiness) {
      this.cloud.set(name, this.nowMs + this.#rng.int(120_000));
      return { kind: "succeeded" };
    }
    if (this.#rng.next() < 0.5) this.#late.push({ name, atMs: this.nowMs + this.#rng.int(240_000) });
    return { kind: "failed", message: "no capacity" };
  }

  #delete(name: string): CallState {
    if (this.#rng.next() < this.flakiness) return { kind: "failed", message: "try again" };
    this.cloud.delete(name);
    this.kill(name);
    return { kind: "succeeded" };
  }

  #advanceCloud(): void {
    for (const call of this.#calls.values())
      if (call.state.kind === "running" && call.endsAtMs <= this.nowMs) call.state = call.finish();
    // Its token is gone, so it never joins.
    for (const { name } of this.#late.filter(({ atMs }) => atMs <= this.nowMs)) this.cloud.set(name, Infinity);
    this.#late = this.#late.filter(({ atMs }) => atMs > this.nowMs);
    for (const [name, joinsAtMs] of this.cloud) {
      if (joinsAtMs > this.nowMs) continue;
      this.cloud.set(name, Infinity);
      this.nodes.set(name, { isReady: true, isCordoned: false });
    }
  }
}
