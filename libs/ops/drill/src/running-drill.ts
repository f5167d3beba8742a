// The operations of a scenario, which record what they do as evidence.
import { MemberAccess, type ClusterConnection } from "@triarch/cluster-api";
import { readVirtualIp, transferLeadership } from "@triarch/admin";
import { isReady, type Lease, type Node } from "@triarch/apimachinery";
import { assertDefined, type Clock } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import type { ServerEndpoint } from "@triarch/plans";
import { pollUntil, systemPlatform } from "@triarch/platform";
import { messageOf, type Progress } from "@triarch/reporting";
import type { ActiveFault, Fault } from "@triarch/supervisor";
import { rotateAuthorities } from "./ca-rotation.ts";
import { succeeded, type Evidence } from "./evidence.ts";
import type { Machines } from "./machines.ts";
import type { MemberObserver } from "./members.ts";
import type { DrillCheck, Role } from "./report.ts";
import type { Drill, ElectedComponent, Target } from "./scenario.ts";
import { isThisMachine, serverLossMsMin } from "./server-loss.ts";
import type { Workload } from "./workload.ts";

const stepTimeoutMs = 45_000;
const resumeWaitMs = 1_000;
/** With Kubernetes' default timing, a silent node is noticed after almost a minute. */
const nodeTimeoutMs = 120_000;

export interface DrillParts {
  readonly access: ClusterConnection;
  /** The minimum duration of a fault. */
  readonly holdMs: number;
  readonly servers: readonly ServerEndpoint[];
  readonly client: KubeClient;
  readonly namespace: string;
  readonly clock: Clock;
  readonly machines: Machines;
  readonly members: MemberObserver;
  readonly workload: Workload;
  readonly evidence: Evidence;
  readonly progress: Progress;
  readonly signal: AbortSignal;
}

/** Polls until `probe` returns something truthy. Errors are expected during a fault; the last one is reported. */
export async function until<T>(
  { clock, signal }: Pick<DrillParts, "clock" | "signal">,
  what: string,
  probe: () => Promise<T | undefined | false> | T | undefined | false,
  timeoutMs = stepTimeoutMs,
): Promise<T> {
  let lastError = "";
  const found = await pollUntil(
    { clock, timers: systemPlatform.timers },
    { timeoutMs, intervalMs: 100, signal },
    async () => {
      try {
        return (await probe()) || undefined;
      } catch (error) {
        lastError = `: ${messageOf(error)}`;
        return undefined;
      }
    },
  );
  if (found !== undefined) return found;
  throw new Error(`timed out after ${timeoutMs / 1000} s waiting for ${what}${lastError}`);
}

export class RunningDrill implements Drill {
  readonly servers: readonly ServerEndpoint[];
  readonly leader: ServerEndpoint;
  /** Everything that a fault was aimed at. */
  readonly targets: Target[] = [];
  readonly voterCount: number;
  /** Nodes that are not expected to return. */
  readonly destroyed = new Set<string>();
  readonly #parts: DrillParts;
  readonly #probeControlPlane: (sinceMs: number) => Promise<void>;
  #probing: Promise<void> | undefined;
  readonly #active: (ActiveFault & { readonly target: string; readonly kind: string })[] = [];

  constructor(parts: DrillParts, leader: ServerEndpoint, probeControlPlane: (sinceMs: number) => Promise<void>) {
    this.#parts = parts;
    this.#probeControlPlane = probeControlPlane;
    parts.evidence.activeFaults = this.#active;
    this.servers = parts.servers;
    this.leader = leader;
    // A drill begins only when every server votes. The observed roles would omit one that is slow to respond right now.
    this.voterCount = parts.servers.length;
  }

  get follower(): ServerEndpoint {
    return assertDefined(
      this.servers.findLast((server) => server !== this.leader),
      "the scenario needs three servers",
    );
  }

  get client(): KubeClient {
    return this.#parts.client;
  }

  get access(): ClusterConnection {
    return this.#parts.access;
  }

  get workload(): Workload {
    return this.#parts.workload;
  }

  get evidence(): Evidence {
    return this.#parts.evidence;
  }

  get namespace(): string {
    return this.#parts.namespace;
  }

  get signal(): AbortSignal {
    return this.#parts.signal;
  }

  withRole(role: Role): readonly ServerEndpoint[] {
    return this.#parts.members.withRole(role);
  }

  until<T>(
    what: string,
    probe: () => Promise<T | undefined | false> | T | undefined | false,
    timeoutMs?: number,
  ): Promise<T> {
    return until(this.#parts, what, probe, timeoutMs);
  }

  async together(injections: readonly Promise<void>[]): Promise<void> {
    const failure = (await Promise.allSettled(injections)).find((result) => result.status === "rejected");
    if (failure !== undefined) throw failure.reason;
  }

  async recovery(wait: () => Promise<unknown>): Promise<void> {
    const { clock, evidence } = this.#parts;
    const startedAtMs = clock.monotonicMs();
    await wait();
    evidence.catchUpMs = Math.max(evidence.catchUpMs ?? 0, clock.monotonicMs() - startedAtMs);
  }

  /** When the oldest fault that is still in effect began. */
  get faultAtMs(): number | undefined {
    return this.#active[0]?.atMs;
  }

  holderOf(component: ElectedComponent): Promise<string> {
    return until(this.#parts, `a leading ${component}`, async () => {
      const lease = await this.#parts.client.get<Lease>(resourceRefs.leases, {
        namespace: "kube-system",
        name: `kube-${component}`,
      });
      return lease.spec?.holderIdentity?.split("_")[0];
    });
  }

  busyNode(): Promise<string> {
    return until(this.#parts, "a scheduled pod", async () => (await this.#parts.workload.pods())[0]?.spec?.nodeName);
  }

  async inject(target: Target, fault: Fault): Promise<void> {
    const { machines, signal } = this.#parts;
    signal.throwIfAborted();
    this.targets.push(target);
    const label = target.component === "apiserver" ? target.owner : machines.processOf(target);
    this.#active.push({ ...(await machines.inject(target, fault)), target: label, kind: fault.kind });
  }

  async loseServer(server: ServerEndpoint): Promise<void> {
    const { machines, signal, holdMs } = this.#parts;
    signal.throwIfAborted();
    if (isThisMachine(server)) throw new Error(`this drill would cut itself off with ${server.name}; run it elsewhere`);
    this.targets.push(...(await machines.targetsOf(server)));
    const fault = await machines.loseServer(server, Math.max(serverLossMsMin, holdMs));
    this.#active.push({ ...fault, target: server.name, kind: "server-loss" });
  }

  async stallDisk(server: ServerEndpoint): Promise<void> {
    const { machines } = this.#parts;
    // The servers of a local cluster have the same guards, and a process has one tracer.
    const isStalled = (guard: Target): boolean =>
      this.#active.some(({ target, kind }) => kind === "disk-stall" && target === machines.processOf(guard));
    const guards = (await machines.guardsBeside(server)).filter((guard) => !isStalled(guard));
    await this.inject({ component: "apiserver", owner: server.name }, { kind: "disk-stall" });
    await this.together(guards.map((guard) => this.inject(guard, { kind: "disk-stall" })));
  }

  async loseMachine(
    node: { readonly name: string; readonly hasOwnAddress: boolean },
    durationMs: number,
  ): Promise<number> {
    const { machines, signal, holdMs } = this.#parts;
    signal.throwIfAborted();
    const server = this.servers.find(({ name }) => name === node.name);
    this.targets.push({ component: "kubelet", owner: node.name }, { component: "guard", owner: node.name });
    if (server !== undefined) this.targets.push(...(await machines.targetsOf(server)));
    const fault = await machines.loseMachine(node, Math.max(durationMs, holdMs));
    this.#active.push({ ...fault, target: node.name, kind: "machine-loss" });
    return fault.atMs;
  }

  async skewClock(server: ServerEndpoint, offsetMs: number): Promise<void> {
    const { machines, members } = this.#parts;
    for (const target of (await machines.targetsOf(server)).filter((each) => machines.hasOwnClock(each)))
      await this.inject(target, { kind: "clock-skew", offsetMs });
    const skewOf = async (): Promise<number> => (await members.clockMs(server)) - this.#parts.clock.nowMs();
    const isSkewed = async (): Promise<boolean> => Math.abs((await skewOf()) - offsetMs) < Math.abs(offsetMs) / 2;
    await this.until(`${server.name} to be ready with the wrong time`, isSkewed);
  }

  async moveLeader(server: ServerEndpoint): Promise<void> {
    await this.until(`${server.name} to lead`, async () => {
      await transferLeadership(MemberAccess.of(this.#parts.access), server.name);
      return this.withRole("leader").includes(server);
    });
  }

  async destroyWorker(node: string): Promise<void> {
    await this.inject({ component: "kubelet", owner: node }, { kind: "kill" });
    const fault = assertDefined(this.#active.pop(), "the fault was injected");
    this.#active.push({ ...fault, heal: () => fault.heal().catch(() => undefined) });
    this.destroyed.add(node);
  }

  async serverOf(component: ElectedComponent): Promise<ServerEndpoint | undefined> {
    const holder = await this.holderOf(component);
    for (const server of this.servers) {
      if ((await this.#parts.machines.targetsOf(server)).some(({ owner }) => owner === holder)) return server;
    }
    return undefined;
  }

  async virtualIpHolder(): Promise<ServerEndpoint | undefined> {
    const holders = (await readVirtualIp(this.#parts.access))?.holders;
    return this.servers.find(({ name }) => holders?.includes(name));
  }

  async replaceMember(name: string): Promise<void> {
    const server = assertDefined(
      this.servers.find((candidate) => candidate.name === name),
      `${name} is a server`,
    );
    // A server without a store also stops its scheduler and controller manager.
    const targets = await this.#parts.machines.targetsOf(server);
    this.targets.push(...targets.filter(({ component }) => component !== "kubelet"));
    this.#active.push({
      target: name,
      kind: "replace",
      atMs: this.#parts.clock.nowMs(),
      heal: () => Promise.resolve(),
    });
    await this.#parts.machines.replaceMember(name);
    await this.heal();
  }

  async during<T>(kind: string, run: () => Promise<T>): Promise<T> {
    this.#active.push({ target: "cluster", kind, atMs: this.#parts.clock.nowMs(), heal: () => Promise.resolve() });
    try {
      return await run();
    } finally {
      await this.removeFaults();
    }
  }

  addChecks(checks: readonly DrillCheck[]): void {
    const { evidence } = this.#parts;
    evidence.checks = [...(evidence.checks ?? []), ...checks];
  }

  async rotateAuthorities(): Promise<void> {
    const { clock } = this.#parts;
    this.#active.push({ target: "cluster", kind: "ca-rotation", atMs: clock.nowMs(), heal: () => Promise.resolve() });
    await rotateAuthorities(this.#parts);
  }

  async awaitNewLeader(): Promise<void> {
    const { members, evidence } = this.#parts;
    const successor = await until(this.#parts, "a new leader", () =>
      members.withRole("leader").find((server) => server !== this.leader),
    );
    evidence.leaderAfter = successor.name;
    // A scrape occupies the new leader's store thread, which would lengthen the gap that the drill measures.
    const seenAtMs = this.#parts.clock.nowMs();
    const writesResumed = (): boolean | undefined =>
      evidence.writes?.some((write) => succeeded(write) && write.endMs > seenAtMs);
    await until(this.#parts, "a write", writesResumed, resumeWaitMs).catch(() => undefined); // the gap reports this
    const electedAtMs = await members.leaderChangedAtMs(successor);
    if (electedAtMs !== undefined && this.faultAtMs !== undefined)
      evidence.timeToLeaderMs = electedAtMs - this.faultAtMs;
  }

  awaitControllers(): Promise<void> {
    this.#probing ??= this.#probeControlPlane(this.faultAtMs ?? this.#parts.clock.nowMs());
    return this.#probing;
  }

  async awaitPodsMovedFrom(node: string): Promise<void> {
    const moved = (): Promise<boolean> =>
      this.#parts.workload.all((pod) => isReady(pod) && pod.spec?.nodeName !== node);
    await until(this.#parts, `the pods of ${node} to be replaced`, moved, nodeTimeoutMs);
  }

  async heal(): Promise<void> {
    if (this.#active.length === 0) return;
    const { client, members } = this.#parts;
    const kubelets = this.targets.filter(
      ({ component, owner }) => component === "kubelet" && !this.destroyed.has(owner),
    );
    await this.recovery(async () => {
      await this.removeFaults();
      await this.until("every API server to be ready", () => members.allReady());
      for (const { owner: name } of kubelets)
        await this.until(`node ${name} to be ready`, async () =>
          isReady(await client.get<Node>(resourceRefs.nodes, { name })),
        );
    });
  }

  /** Removes every fault, also after an interruption. It records failures instead of throwing. */
  async removeFaults(): Promise<void> {
    const { evidence, clock } = this.#parts;
    for (const { heal, endsAtMs, ...fault } of this.#active.splice(0)) {
      evidence.faults.push({ ...fault, healedAtMs: endsAtMs ?? clock.nowMs() });
      await heal().catch((error: unknown) => evidence.errors.push(messageOf(error)));
    }
  }
}
