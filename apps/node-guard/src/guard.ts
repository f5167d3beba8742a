// Connects the protocol to the network: one loop renews the Lease, and one calls the other guards.
import { messageOf } from "@triarch/base";
import {
  deferralOf,
  guardTiming,
  type Call,
  type GuardRequest,
  type GuardResponse,
  type MachineFacts,
  type Roster,
  type Witness,
} from "@triarch/failover";
import { knock } from "@triarch/net";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { Enforcer } from "./enforcer.ts";
import type { GuardLease } from "./guard-lease.ts";
import { Pause } from "./pause.ts";

export interface GuardOptions {
  readonly logger: Logger;
  readonly enforcer: Enforcer;
  readonly lease: GuardLease;
  /** Resolves with undefined unless that node's guard has responded. */
  readonly call: (call: Call) => Promise<GuardResponse | undefined>;
  readonly knockTimeoutMs: number;
  readonly listener: () => Pick<MachineFacts, "port" | "obstacle">;
}

const retryMs = 300;
const pollMs = 100;
const rosterWaitMsMax = 6_000;
const farewellMsMax = 3_000;

export class Guard implements Disposable {
  readonly #platform: Platform;
  readonly #options: GuardOptions;
  readonly #pauses: Readonly<Record<"renewals" | "calls", Pause>>;
  #isRunning = true;
  #renewedAtMs: number;

  constructor(platform: Platform, options: GuardOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#pauses = { renewals: new Pause(platform), calls: new Pause(platform) };
    this.#renewedAtMs = options.enforcer.nowMs;
  }

  /** Settles only if a loop fails, or after the disposal. */
  async run(): Promise<void> {
    await Promise.all([this.#renewAll(), this.#callAll()]);
  }

  follow(roster: Roster | undefined): void {
    this.#options.enforcer.use((protocol) => protocol.follow(roster));
    this.#wake();
  }

  async serve(caller: string, request: GuardRequest): Promise<GuardResponse> {
    const { enforcer, logger } = this.#options;
    const { response, first } = enforcer.use((protocol) => protocol.serve(caller, request));
    if (request.kind === "release") {
      enforcer.saveMemory();
      if (!(await enforcer.isMemoryDurable())) {
        logger.warn({ node: caller }, "cannot store a release in time; extending the other node's lease instead");
        return deferralOf(response, request);
      }
      logger.info({ node: caller }, "released another node from its commitment");
    }
    await Promise.all(first.map((call) => this.#send(call)));
    this.#renewIfNews();
    return response;
  }

  /** Frees the node, so that its pods can run on without a guard, and the nodes that count on this one. */
  async withdraw(): Promise<void> {
    const { enforcer } = this.#options;
    const farewells = enforcer.use((protocol) => protocol.stop());
    this.#pauses.renewals.end();
    this.#pauses.calls.end();
    // Once the run has left the roster, no new commitment counts on it. In a longer outage none can be made.
    const isLongOutage = enforcer.nowMs - this.#renewedAtMs > guardTiming.outageMs + rosterWaitMsMax;
    await Promise.all([
      this.#sendLast(farewells),
      this.#until(() => !enforcer.use(({ isBound }) => isBound), guardTiming.withdrawalMs),
      this.#until(() => isLongOutage || !enforcer.use(({ isListed }) => isListed), rosterWaitMsMax),
    ]);
  }

  /**
   * For a machine that shuts down: keeps the commitment and tells the witnesses, so that the pods move. It stops those that
   * neither the kubelet nor the runtime has stopped, and does not know their stop signals.
   */
  async shutDown(): Promise<void> {
    const { enforcer } = this.#options;
    if (enforcer.use(({ permit }) => permit.standing) === "free") return this.withdraw();
    enforcer.signalFencedPods("SIGTERM");
    await this.#until(() => enforcer.signalFencedPods(0) === 0, guardTiming.shutdownGraceMs);
    this[Symbol.dispose]();
    await enforcer.endLease();
    await this.#sendLast(enforcer.use((protocol) => [...protocol.takeCalls(enforcer), ...protocol.stop()]));
  }

  [Symbol.dispose](): void {
    this.#isRunning = false;
    for (const pause of Object.values(this.#pauses)) pause.end();
  }

  get #facts(): MachineFacts {
    const { facts } = this.#options.enforcer;
    const { port, obstacle } = this.#options.listener();
    return { ...facts, port, obstacle: facts.obstacle ?? obstacle };
  }

  #wake(): void {
    this.#pauses.calls.end();
    this.#renewIfNews();
  }

  #renewIfNews(): void {
    if (this.#options.enforcer.use((protocol) => protocol.hasNews(this.#facts))) this.#pauses.renewals.end();
  }

  async #renewAll(): Promise<void> {
    const { enforcer, logger } = this.#options;
    let lastFailure: string | undefined;
    while (this.#isRunning) {
      const startedAtMs = enforcer.nowMs;
      const failure = await this.#renew().then(() => undefined, messageOf);
      if (failure !== undefined && lastFailure === undefined)
        logger.warn({ error: failure }, "cannot renew the lease; retrying");
      lastFailure = failure;
      if (failure === undefined) await this.#pauses.renewals.wait(startedAtMs + guardTiming.renewMs - enforcer.nowMs);
      // However much news there is, the rate of writes has a bound.
      const restMs = failure === undefined ? startedAtMs + retryMs - enforcer.nowMs : retryMs;
      if (restMs > 0) await this.#platform.timers.sleep(restMs);
    }
  }

  async #renew(): Promise<void> {
    const { enforcer, lease } = this.#options;
    await lease.read((found) => {
      enforcer.use((protocol) => protocol.found(found));
      // The kubelet must know of the new epoch before the verdict is overwritten.
      if (found === undefined || found.verdict?.kind === "fenced") enforcer.writePermit();
    });
    if (!this.#isRunning) return;
    let record = enforcer.use((protocol) => protocol.compose(this.#facts));
    // The watchdog is armed and the permit is written by now. If either has failed, nothing is promised.
    const facts = this.#facts;
    if (facts.obstacle !== undefined) record = enforcer.use((protocol) => protocol.compose(facts));
    enforcer.saveMemory();
    await lease.write(record);
    enforcer.use((protocol) => protocol.acknowledged());
    this.#renewedAtMs = enforcer.nowMs;
    enforcer.saveMemory();
    if (facts.obstacle === undefined) this.#renewIfNews();
  }

  async #callAll(): Promise<void> {
    const { enforcer } = this.#options;
    while (this.#isRunning) {
      const { knocks, calls, dueAtMs } = enforcer.use((protocol) => ({
        knocks: protocol.takeKnocks(),
        calls: protocol.takeCalls(enforcer),
        dueAtMs: protocol.dueAtMs,
      }));
      for (const witness of knocks) void this.#knock(witness);
      for (const call of calls) void this.#send(call);
      // A commitment that is made during the pause needs no call before its end.
      await this.#pauses.calls.wait(Math.max(pollMs, Math.min(dueAtMs - enforcer.nowMs, guardTiming.outageMs)));
    }
  }

  async #knock(witness: Witness): Promise<void> {
    const { enforcer, knockTimeoutMs } = this.#options;
    const sentAtMs = enforcer.nowMs;
    const result = await knock(this.#platform, { host: witness.address, port: witness.port }, knockTimeoutMs);
    enforcer.use((protocol) => protocol.knocked(witness, result, sentAtMs));
    if (result !== "open") this.#pauses.calls.end();
  }

  async #send(call: Call): Promise<void> {
    const response = await this.#options.call(call);
    if (response === undefined) return;
    this.#options.enforcer.use((protocol) => protocol.responded(call, response));
    if (call.request.kind === "release") this.#options.enforcer.saveMemory();
    if (call.request.kind === "visit") this.#renewIfNews();
  }

  async #sendLast(calls: readonly Call[]): Promise<void> {
    let isDone = false;
    void Promise.all(calls.map((call) => this.#send(call))).then(() => (isDone = true));
    await this.#until(() => isDone, farewellMsMax);
  }

  async #until(holds: () => boolean, timeoutMs: number): Promise<void> {
    const { enforcer } = this.#options;
    const deadlineMs = enforcer.nowMs + timeoutMs;
    while (!holds() && enforcer.nowMs < deadlineMs) await this.#platform.timers.sleep(pollMs);
  }
}
