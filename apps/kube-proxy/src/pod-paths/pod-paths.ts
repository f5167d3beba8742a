// Which nodes' pods this host cannot reach in one IP family, although the nodes respond. It includes this node itself.
//
// While a path works, a check is one TCP handshake with a pod. If that is silent, an inquiry follows: the node's report
// names addresses that must respond, and two failed tests of those make the path broken. See verdict.ts.
import type { Component } from "@triarch/client";
import { familyOf, type IpFamily } from "@triarch/packet-rules";
import { internalIps, podRangesOf, type ClusterView } from "../cluster-state.ts";
import type { ProxyFlags } from "../flags.ts";
import { peersOfRound, watchedCount, type Peer } from "../reachability/probe-plan.ts";
import type { Reachability } from "../reachability/reachability.ts";
import { inspectOwnPods, routeKindTo } from "./own-network.ts";
import { firstResponding, gatewayOf, podAddresses, targetsAt, type Target } from "./pod-knock.ts";
import { requestReport, type ReportRequest } from "./report-request.ts";
import { findingOf, isForwardingFault, type BrokenPath, type Cause, type Finding, type PodReport } from "./verdict.ts";

export interface PodPathsOptions {
  readonly family: IpFamily;
  readonly flags: ProxyFlags;
  readonly component: Pick<Component, "platform" | "clock" | "logger" | "signal">;
  readonly reachability: Pick<Reachability, "lostNodes" | "announce">;
  /** Undefined until this host has written its rules. */
  readonly view: () => ClusterView | undefined;
  readonly onChange: (nodeName: string) => void;
}

/** Further checks are left to a later round. */
const checksInFlightMax = 64;
const knockMs = 1_000;
/** The kernel repeats a SYN after a second. */
const testMs = 1_500;
/** Also the pause between the two tests, which so get different reports. */
const reportLifetimeMs = 1_000;
/** All hosts inquire at a broken node, so the pause grows with the cluster. */
const inquiryPauseMs = { least: 3_000, untested: 15_000, perNode: 20 };
const suspicionPauseMs = 1_000;
/** A verdict outlasts a restart of the peer's kube-proxy, but not any longer lack of evidence. */
const verdictLifetimeMs = 60_000;

interface Path {
  readonly cidr: string;
  /** It responded last time. */
  target?: Target | undefined;
  checkedAtMs: number;
  inquireAtMs: number;
  /** The node claims that this one does not forward, which only its report can confirm. */
  hasComplained: boolean;
  broken?: { cause: Cause; confirmedAtMs: number; readonly sinceMs: number; readonly isReported: boolean } | undefined;
}

export class PodPaths {
  readonly #options: PodPathsOptions;
  /** By node. */
  readonly #paths = new Map<string, Path>();
  readonly #brokenRanges = new Map<string, string>();
  readonly #checking = new Set<string>();
  #ring: readonly Peer[] = [];
  #ownReport: { readonly report: Promise<PodReport | undefined>; expiresAtMs: number } | undefined;

  constructor(options: PodPathsOptions) {
    this.#options = options;
  }

  /** The pod ranges to avoid, by node. */
  get brokenRanges(): ReadonlyMap<string, string> {
    return this.#brokenRanges;
  }

  /** Those that the periodic repair of rules, routes and sysctls has had its chance to fix. */
  get lastingFaults(): BrokenPath[] {
    const { flags, reachability } = this.#options;
    return [...this.#brokenRanges.keys()].flatMap((node) => {
      const broken = this.#paths.get(node)?.broken;
      const isLasting = broken?.isReported === true && this.#nowMs - broken.sinceMs >= flags.syncPeriod;
      return isLasting && !reachability.lostNodes.has(node) ? [{ node, cause: broken.cause }] : [];
    });
  }

  startRound(ring: readonly Peer[], round: number): void {
    const { flags } = this.#options;
    if (ring !== this.#ring) {
      const names = new Set([flags.nodeName, ...ring.map(({ name }) => name)]);
      for (const name of this.#paths.keys()) if (!names.has(name)) this.#forget(name);
      this.#ring = ring;
    }
    // New peers get the most turns, which a host needs after its own network has been repaired.
    const isSettled = (name: string): boolean => this.#paths.has(name) && !this.#brokenRanges.has(name);
    const peers = peersOfRound(ring, ({ name }) => (isSettled(name) ? "up" : "new"), round);
    for (const name of [flags.nodeName, ...peers.map((peer) => peer.name)]) this.#start(name, { isSuspected: false });
  }

  /** Anyone can raise a suspicion, so it only brings a check forward. */
  suspect(name: string): void {
    const path = this.#paths.get(name);
    if (path !== undefined && path.broken === undefined && this.#nowMs - path.checkedAtMs >= suspicionPauseMs)
      this.#start(name, { isSuspected: true });
  }

  /** @returns undefined if the range is not this node's, or cannot be inspected now */
  async serveReport({ cidr, caller, blames }: ReportRequest): Promise<PodReport | undefined> {
    if (cidr !== this.#rangeOf(this.#options.flags.nodeName)) return undefined;
    const path = this.#paths.get(caller);
    if (path !== undefined && blames) path.hasComplained = true;
    // Most faults affect both directions.
    this.suspect(caller);
    const report = await this.#inspect(cidr);
    return report && { ...report, blamesCaller: isForwardingFault(path?.broken?.cause) };
  }

  get #nowMs(): number {
    return this.#options.component.clock.monotonicMs();
  }

  #rangeOf(name: string): string | undefined {
    const { view, flags, family } = this.#options;
    return podRangesOf(view()?.nodes.get(name), flags.clusterCidr).find((cidr) => familyOf(cidr) === family);
  }

  #podsOf(name: string, cidr: string): readonly string[] {
    const view = this.#options.view();
    return view === undefined ? [] : podAddresses(view, name, cidr);
  }

  #ipsOf(name: string): readonly string[] {
    return internalIps(this.#options.view()?.nodes.get(name));
  }

  #start(name: string, origin: { readonly isSuspected: boolean }): void {
    const cidr = this.#rangeOf(name);
    if (this.#paths.get(name)?.cidr !== cidr) this.#forget(name);
    if (cidr === undefined || this.#checking.has(name) || this.#checking.size >= checksInFlightMax) return;
    const path = this.#paths.get(name) ?? { cidr, checkedAtMs: 0, inquireAtMs: 0, hasComplained: false };
    path.checkedAtMs = this.#nowMs;
    this.#paths.set(name, path);
    this.#checking.add(name);
    void this.#check(name, path)
      .catch((error: unknown) => void this.#options.component.logger.debug({ node: name, error }, "cannot probe pods"))
      .then((result) => {
        this.#checking.delete(name);
        if (this.#paths.get(name) !== path) return;
        if (result !== undefined && result !== "usable") return this.#setBroken(name, path, result, origin);
        if (result === "usable" || this.#nowMs - (path.broken?.confirmedAtMs ?? 0) > verdictLifetimeMs)
          this.#setUsable(name, path);
      });
  }

  /** @returns undefined without evidence */
  async #check(name: string, path: Path): Promise<Cause | "usable" | undefined> {
    const { flags, reachability } = this.#options;
    if (reachability.lostNodes.has(name)) return undefined;
    const target = path.target ?? targetsAt(this.#podsOf(name, path.cidr).slice(0, 1), flags.healthzPort)[0];
    if (target === undefined) return "usable";
    path.target = await this.#knock([target], knockMs);
    const isBlamed = path.hasComplained || path.broken?.cause === "ownForwarding";
    if (path.target !== undefined && !isBlamed) return "usable";
    return this.#nowMs < path.inquireAtMs ? undefined : this.#inquire(name, path);
  }

  async #inquire(name: string, path: Path): Promise<Cause | "usable" | undefined> {
    const { platform, signal } = this.#options.component;
    path.hasComplained = false;
    let finding = await this.#test(name, path);
    if (finding !== undefined && finding !== "works" && finding !== "untested" && path.broken === undefined) {
      await platform.timers.sleep(reportLifetimeMs, { signal });
      finding = await this.#test(name, path);
    }
    const { least, untested, perNode } = inquiryPauseMs;
    path.inquireAtMs = this.#nowMs + Math.max(finding === "untested" ? untested : least, perNode * this.#ring.length);
    if (finding === "works" || finding === "untested") return "usable";
    return finding === "cut" ? routeKindTo(this.#options.component.platform, path.cidr, this.#ipsOf(name)) : finding;
  }

  async #test(name: string, path: Path): Promise<Finding | undefined> {
    const { nodeName: caller, healthzPort: port } = this.#options.flags;
    const [host] = this.#ipsOf(name);
    if (host === undefined) return undefined;
    const startedAtMs = this.#nowMs;
    const request = { cidr: path.cidr, caller, blames: isForwardingFault(path.broken?.cause) };
    const report = await (name === caller ? this.#inspect(path.cidr) : requestReport({ host, port }, request));
    if (report === undefined) return undefined;
    // A link or a machine that has delayed the report delays the probes too.
    const timeoutMs = testMs + this.#nowMs - startedAtMs;
    const [pod, gateway] = await Promise.all([
      this.#knock(targetsAt(report.pods, port), timeoutMs),
      this.#knock(targetsAt(report.hasGateway ? [gatewayOf(path.cidr)] : [], port), timeoutMs),
    ]);
    path.target = pod;
    return findingOf(report, { pod: pod !== undefined, gateway: gateway !== undefined });
  }

  #knock(targets: readonly Target[], timeoutMs: number): Promise<Target | undefined> {
    const own = this.#paths.get(this.#options.flags.nodeName);
    return firstResponding(this.#options.component.platform, targets, timeoutMs, own && gatewayOf(own.cidr));
  }

  /** All callers share one inspection. */
  #inspect(cidr: string): Promise<PodReport | undefined> {
    if (this.#ownReport !== undefined && this.#nowMs < this.#ownReport.expiresAtMs) return this.#ownReport.report;
    const { component, flags } = this.#options;
    const report = inspectOwnPods(component.platform, flags, cidr, this.#podsOf(flags.nodeName, cidr)).catch(
      (error: unknown) => void component.logger.debug({ error }, "cannot inspect the pod network"),
    );
    const entry = (this.#ownReport = { report, expiresAtMs: Infinity });
    return report.finally(() => (entry.expiresAtMs = this.#nowMs + reportLifetimeMs));
  }

  #setBroken(name: string, path: Path, cause: Cause, { isSuspected }: { readonly isSuspected: boolean }): void {
    const { component, reachability, onChange } = this.#options;
    const before = path.broken;
    // Otherwise `status` would list a broken node once for every host of a large cluster.
    const isReported = !isSuspected || this.#ring.slice(0, watchedCount).some((peer) => peer.name === name);
    path.broken = { sinceMs: this.#nowMs, isReported, ...before, cause, confirmedAtMs: this.#nowMs };
    if (before !== undefined) return;
    this.#brokenRanges.set(name, path.cidr);
    component.logger.warn({ node: name, cidr: path.cidr, cause }, "a node's pods are unreachable; avoiding them");
    // With more broken paths, the fault is probably on this side.
    if (!isSuspected && this.#brokenRanges.size <= watchedCount) reachability.announce(name);
    onChange(name);
  }

  #setUsable(name: string, path: Path): void {
    path.broken = undefined;
    if (!this.#brokenRanges.delete(name)) return;
    this.#options.component.logger.warn({ node: name, cidr: path.cidr }, "a node's pods are no longer avoided");
    this.#options.onChange(name);
  }

  #forget(name: string): void {
    const path = this.#paths.get(name);
    if (path !== undefined) this.#setUsable(name, path);
    this.#paths.delete(name);
  }
}
