// This server's part in the election for one virtual IP: it observes, calls `planVirtualIp` and executes.
import { planVirtualIp, virtualIpReport, type VirtualIpView } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { removeLeftOverFilter } from "../network/syn-filter.ts";
import type { VirtualIpResponse } from "../peers/virtual-ip-probe.ts";
import { Assignment } from "./assignment.ts";
import { failureOf, type Failure } from "./failure.ts";
import { findLink, type Link } from "./link.ts";
import { pollTicks, tickMsOn } from "./polling.ts";
import { ReportStreams } from "./report-streams.ts";
import { Watches, type CurrentHost } from "./watches.ts";

/** After a longer pause of this process, what it has heard from the other servers is out of date. */
const pauseMsMax = 4_000;
/** After a failure this server stops claiming the address for this long, so that another one takes it. */
const failureBackoffMs = 5_000;
/** For how long a failure that may have passed is still reported. */
const failureReportMs = 30_000;
const handOverMsMax = 6_000;

type Role =
  | { readonly kind: "standingBy" }
  | { readonly kind: "holding"; readonly epoch: number; readonly assignment: Assignment }
  | { readonly kind: "failed"; readonly failure: Failure; readonly atMs: number };

/** Around a stop of the API server, in any role. */
type Withdrawal = "none" | "draining" | "withdrawn";

const standingBy: Role = { kind: "standingBy" };

export class Candidate {
  readonly address: string;
  readonly #platform: Platform;
  readonly #host: CurrentHost;
  readonly #logger: Logger;
  readonly #watches: Watches;
  readonly #running: Promise<void>;
  readonly #streams = new ReportStreams(() => this.response);
  /** Resolved by a tick or by news, after which a step is due. */
  #due = Promise.withResolvers<void>();
  #isClosed = false;
  #role: Role = standingBy;
  #withdrawal: Withdrawal = "none";
  #standing: { readonly canHold: boolean; readonly sinceMs: number };

  constructor(platform: Platform, address: string, host: CurrentHost, logger: Logger) {
    this.address = address;
    this.#platform = platform;
    this.#host = host;
    this.#logger = logger;
    this.#watches = new Watches(platform, address, host, () => this.#due.resolve());
    this.#standing = { canHold: false, sinceMs: this.#nowMs() };
    this.#running = this.#run();
  }

  get response(): VirtualIpResponse {
    const { address } = this;
    const held = this.#role.kind === "holding" ? address : undefined;
    return { address, held, election: virtualIpReport(this.#view()), problem: problemOf(this.#role) };
  }

  /** Undefined while no ticks would feed them. */
  get streams(): Pick<ReportStreams, "subscribe"> | undefined {
    return this.#isClosed || this.#watches.api === undefined ? undefined : this.#streams;
  }

  /** Hands the address to another server, if there is one, and claims it no more until `resume`. */
  async withdraw(): Promise<void> {
    this.#withdrawal = "draining";
    const hasSuccessor = this.#view().peers.some(({ report }) => typeof report === "object" && report.canHold);
    if (hasSuccessor && this.#role.kind === "holding") await this.#role.assignment.drain();
    this.#withdrawal = "withdrawn";
    const deadlineMs = this.#nowMs() + handOverMsMax;
    while (hasSuccessor && this.#role.kind === "holding" && this.#nowMs() < deadlineMs)
      await this.#platform.timers.sleep(tickMsOn(this.#platform) / 2);
  }

  resume(): void {
    this.#withdrawal = "none";
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#due.resolve();
    await this.#running;
  }

  #nowMs(): number {
    return this.#platform.clock.monotonicMs();
  }

  async #run(): Promise<void> {
    const { timers } = this.#platform;
    const tickMs = tickMsOn(this.#platform);
    await removeLeftOverFilter(this.#platform, this.address);
    let tickedAtMs = this.#nowMs();
    let ticks = 0;
    const wasPaused = (): boolean => this.#nowMs() - tickedAtMs > pauseMsMax;
    const ticker = timers.every(tickMs, () => {
      if (wasPaused()) this.#watches.forgetPeers();
      tickedAtMs = this.#nowMs();
      this.#watches.tick();
      if (ticks++ % pollTicks === 0) this.#streams.publish();
      this.#due.resolve();
    });
    for (;;) {
      await this.#due.promise;
      this.#due = Promise.withResolvers();
      if (this.#isClosed) break;
      const knownProblem = problemOf(this.#role);
      if (!wasPaused()) await this.#step().catch((error: unknown) => this.#fail(error, knownProblem));
    }
    ticker.cancel();
    this.#streams.endAll();
    this.#watches.close();
    await this.#release("this server is stopping, or the setting has changed");
  }

  #view(): VirtualIpView {
    const [canHold, nowMs] = [this.#canHold(), this.#nowMs()];
    if (canHold !== this.#standing.canHold) this.#standing = { canHold, sinceMs: nowMs };
    const { epochSeen, peers } = this.#watches;
    const epoch = this.#role.kind === "holding" ? this.#role.epoch : undefined;
    return {
      name: this.#host.spec.name,
      canHold,
      unchangedMs: nowMs - this.#standing.sinceMs,
      epoch,
      epochSeen,
      peers,
    };
  }

  /** The other servers poll only voters, so they would not notice another holder. */
  #canHold(): boolean {
    const { name, servers } = this.#host.spec;
    const { api } = this.#watches;
    if (api === undefined || !servers.some((server) => server.name === name)) return false;
    const mayClaim = this.#withdrawal === "none" && api.isReady;
    switch (this.#role.kind) {
      case "standingBy":
        return mayClaim;
      case "failed":
        return mayClaim && this.#nowMs() - this.#role.atMs >= failureBackoffMs;
      case "holding":
        return this.#withdrawal !== "withdrawn" && api.wasReadyRecently;
    }
  }

  async #step(): Promise<void> {
    if (this.#role.kind === "holding" && this.#role.assignment.hasExpired)
      await this.#release("it expired while this supervisor was paused");
    if (this.#role.kind === "failed" && this.#hasPassed(this.#role.failure, this.#role.atMs)) this.#role = standingBy;
    const action = planVirtualIp(this.#view());
    if (action.kind === "claim") return this.#claim(action.epoch);
    if (action.kind === "release") return this.#release(action.reason);
    if (action.kind === "wait" || this.#role.kind !== "holding") return;
    const { assignment } = this.#role;
    await assignment.renew();
    if (action.isContested) assignment.restartAnnouncements();
    // An announcement must not follow the successor's.
    if (this.#withdrawal === "none" && this.#canHold()) assignment.announce();
  }

  #findLink(): Link {
    return findLink(this.address, this.#host.spec, this.#platform.os.networkInterfaces());
  }

  /** @throws OperationError "usage" if the link is still wrong; one that is down has no addresses */
  #hasPassed({ clearedBy }: Failure, atMs: number): boolean {
    const ageMs = this.#nowMs() - atMs;
    if (clearedBy === "time") return ageMs >= failureReportMs;
    if (clearedBy === "restart" || ageMs < failureBackoffMs) return false;
    this.#findLink();
    return true;
  }

  async #claim(epoch: number): Promise<void> {
    const link = this.#findLink();
    const gone = this.#view().peers.flatMap(({ name, report }) => (report === "gone" ? [name] : []));
    const assignment = new Assignment(this.#platform, this.address, link, this.#logger);
    this.#role = { kind: "holding", epoch, assignment };
    this.#watches.epochSeen = epoch;
    await assignment.renew();
    assignment.announce();
    const silent = gone.length > 0 ? `; no response from ${gone.join(", ")}` : "";
    this.#logger.info(
      { address: this.address, device: link.device, silentMembers: gone },
      `holding the virtual IP ${this.address} on ${link.device}${silent}`,
    );
  }

  async #release(reason: string, next: Role = standingBy): Promise<void> {
    if (this.#role.kind === "holding") {
      await this.#role.assignment.remove();
      this.#logger.info({ address: this.address, reason }, `released the virtual IP ${this.address}: ${reason}`);
    }
    this.#role = next;
  }

  async #fail(error: unknown, knownProblem: string | undefined): Promise<void> {
    const failure = failureOf(error);
    if (failure.problem !== knownProblem)
      this.#logger.error(
        { address: this.address, reason: failure.problem },
        `cannot hold the virtual IP: ${failure.problem}`,
      );
    await this.#release("it could not be assigned or announced", { kind: "failed", failure, atMs: this.#nowMs() });
  }
}

function problemOf(role: Role): string | undefined {
  return role.kind === "failed" ? role.failure.problem : undefined;
}
