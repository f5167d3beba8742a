// This server's part in the election for one virtual IP: it observes, calls `planVirtualIp` and executes.
import { join } from "node:path";
import { ownEndpoint, type HostPaths, type HostSpec } from "@triarch/host-files";
import { planVirtualIp, virtualIpReport, type VirtualIpView } from "@triarch/host-plan";
import { hasFailed, messageOf, OperationError } from "@triarch/operation";
import type { Platform } from "@triarch/platform";
import type { VirtualIpResponse } from "../peers/virtual-ip-probe.ts";
import { ApiWatch } from "./api-watch.ts";
import { Assignment, removeLeftOverFilter } from "./assignment.ts";
import { findLink } from "./link.ts";
import { PeerWatch } from "./peer-watch.ts";
import { tickMs } from "./polling.ts";

/** After a longer pause of this process, what it has heard from the other servers is out of date. */
const pauseMsMax = 4_000;
/** After a failure this server stops claiming the address for this long, so that another one takes it. */
const failureBackoffMs = 5_000;
const handOverMsMax = 6_000;

/** `spec` is read each time, because servers and addresses change. */
export interface CurrentHost {
  readonly spec: HostSpec;
  readonly paths: HostPaths;
}

export class Candidate {
  readonly #platform: Platform;
  readonly address: string;
  readonly #host: CurrentHost;
  readonly #say: (line: string) => void;
  readonly #peers = new Map<string, { readonly name: string; readonly watch: PeerWatch }>();
  readonly #closed = new AbortController();
  readonly #running: Promise<void>;
  #api: { readonly url: string; readonly watch: ApiWatch } | undefined;
  #held: { readonly epoch: number; readonly assignment: Assignment } | undefined;
  #standing: { readonly canHold: boolean; readonly sinceMs: number };
  #failure: { readonly problem: string; readonly untilMs: number; readonly isOfLink: boolean } | undefined;
  #epochSeen = 0;
  #withdrawal: "none" | "draining" | "withdrawn" = "none";

  constructor(platform: Platform, address: string, host: CurrentHost, say: (line: string) => void) {
    this.#platform = platform;
    this.#standing = { canHold: false, sinceMs: platform.clock.monotonicMs() };
    this.address = address;
    this.#host = host;
    this.#say = say;
    this.#running = this.#run();
  }

  get response(): VirtualIpResponse {
    const { address } = this;
    const held = this.#held === undefined ? undefined : address;
    return { address, held, election: virtualIpReport(this.#view()), problem: this.#failure?.problem };
  }

  /** Hands the address to another server, if there is one, and claims it no more until `resume`. */
  async withdraw(): Promise<void> {
    this.#withdrawal = "draining";
    const hasSuccessor = this.#view().peers.some(({ report }) => typeof report === "object" && report.canHold);
    if (hasSuccessor) await this.#held?.assignment.drain();
    this.#withdrawal = "withdrawn";
    const deadlineMs = this.#platform.clock.monotonicMs() + handOverMsMax;
    while (hasSuccessor && this.#held !== undefined && this.#platform.clock.monotonicMs() < deadlineMs)
      await this.#platform.timers.sleep(tickMs / 2);
  }

  resume(): void {
    this.#withdrawal = "none";
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    await removeLeftOverFilter(this.#platform, this.address);
    let tickedAtMs = this.#platform.clock.monotonicMs();
    const ticker = this.#platform.timers.every(tickMs, () => {
      if (this.#platform.clock.monotonicMs() - tickedAtMs > pauseMsMax) this.#forgetPeers();
      tickedAtMs = this.#platform.clock.monotonicMs();
      this.#observe();
    });
    while (
      await this.#platform.timers
        .sleep(tickMs / 2, { signal: this.#closed.signal })
        .then(() => true)
        .catch(() => false)
    ) {
      if (this.#platform.clock.monotonicMs() - tickedAtMs <= pauseMsMax)
        await this.#step().catch((error: unknown) => this.#fail(error));
    }
    ticker.cancel();
    this.#forgetPeers();
    this.#api?.watch.close();
    await this.#release("this server is stopping, or the setting has changed");
  }

  #observe(): void {
    const { spec, paths } = this.#host;
    const { apiUrl } = ownEndpoint(spec);
    if (this.#api?.url !== apiUrl) {
      this.#api?.watch.close();
      this.#api = { url: apiUrl, watch: new ApiWatch(this.#platform, this.address, { apiUrl, paths }) };
    }
    this.#api.watch.tick();
    const others = spec.servers.filter(({ name }) => name !== spec.name);
    for (const [url, peer] of this.#peers) {
      if (others.some(({ name, apiUrl }) => name === peer.name && apiUrl === url)) continue;
      peer.watch.close();
      this.#peers.delete(url);
    }
    for (const { name, apiUrl } of others.filter((server) => !this.#peers.has(server.apiUrl)))
      this.#peers.set(apiUrl, {
        name,
        watch: new PeerWatch(this.#platform, this.address, { apiUrl, caFile: join(paths.pki, "ca.crt") }),
      });
    for (const { watch } of this.#peers.values()) {
      watch.tick();
      if (typeof watch.report === "object") this.#epochSeen = Math.max(this.#epochSeen, watch.report.epoch ?? 0);
    }
  }

  #forgetPeers(): void {
    for (const { watch } of this.#peers.values()) watch.close();
    this.#peers.clear();
  }

  #view(): VirtualIpView {
    const { name, servers } = this.#host.spec;
    const [canHold, nowMs] = [this.#canHold(), this.#platform.clock.monotonicMs()];
    if (canHold !== this.#standing.canHold) this.#standing = { canHold, sinceMs: nowMs };
    const peers = servers
      .filter((server) => server.name !== name)
      .map((server) => ({ name: server.name, report: this.#peers.get(server.apiUrl)?.watch.report ?? "unknown" }));
    const unchangedMs = nowMs - this.#standing.sinceMs;
    return { name, canHold, unchangedMs, epoch: this.#held?.epoch, epochSeen: this.#epochSeen, peers };
  }

  /** The other servers poll only voters, so they would not notice another holder. */
  #canHold(): boolean {
    const { name, servers } = this.#host.spec;
    const api = this.#api?.watch;
    if (api === undefined || !servers.some((server) => server.name === name)) return false;
    if (this.#held !== undefined) return this.#withdrawal !== "withdrawn" && api.wasReadyRecently;
    return (
      this.#withdrawal === "none" && api.isReady && this.#platform.clock.monotonicMs() >= (this.#failure?.untilMs ?? 0)
    );
  }

  async #step(): Promise<void> {
    if (this.#held?.assignment.hasExpired === true) await this.#release("it expired while this supervisor was paused");
    this.#recheckLink();
    const action = planVirtualIp(this.#view());
    if (action.kind === "claim") return this.#claim(action.epoch);
    if (action.kind === "release") return this.#release(action.reason);
    if (action.kind === "wait" || this.#held === undefined) return;
    const { assignment } = this.#held;
    await assignment.renew();
    if (action.isContested) assignment.restartAnnouncements();
    // An announcement must not follow the successor's.
    if (this.#withdrawal === "none" && this.#canHold()) assignment.announce();
  }

  /** A link that was down has no addresses. Without this, only a successful claim would clear the problem. */
  #recheckLink(): void {
    if (this.#failure?.isOfLink !== true || this.#platform.clock.monotonicMs() < this.#failure.untilMs) return;
    findLink(this.address, this.#host.spec, this.#platform.os.networkInterfaces());
    this.#failure = undefined;
  }

  async #claim(epoch: number): Promise<void> {
    const link = findLink(this.address, this.#host.spec, this.#platform.os.networkInterfaces());
    const gone = this.#view().peers.flatMap(({ name, report }) => (report === "gone" ? [name] : []));
    const assignment = new Assignment(this.#platform, this.address, link, this.#say);
    this.#held = { epoch, assignment };
    this.#epochSeen = epoch;
    await assignment.renew();
    assignment.announce();
    this.#failure = undefined;
    this.#say(
      `holding the virtual IP ${this.address} on ${link.device}${gone.length > 0 ? `; no response from ${gone.join(", ")}` : ""}`,
    );
  }

  async #release(reason: string): Promise<void> {
    if (this.#held === undefined) return;
    await this.#held.assignment.remove();
    this.#held = undefined;
    this.#say(`released the virtual IP ${this.address}: ${reason}`);
  }

  async #fail(error: unknown): Promise<void> {
    const remedy = error instanceof OperationError ? error.remedy : undefined;
    const problem = [messageOf(error), remedy ?? []].flat().join("; ");
    if (problem !== this.#failure?.problem) this.#say(`cannot hold the virtual IP: ${problem}`);
    this.#failure = {
      problem,
      untilMs: this.#platform.clock.monotonicMs() + failureBackoffMs,
      isOfLink: hasFailed(error, "usage"),
    };
    await this.#release("it could not be assigned or announced");
  }
}
