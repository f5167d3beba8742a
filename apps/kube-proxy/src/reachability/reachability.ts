// Which nodes this host can reach. It decides from its own probes alone, so it needs no API server. Another node's
// suspicion only makes it probe at once.
import { request } from "node:http";
import { componentPorts, isPort, isReady, type Node } from "@triarch/apimachinery";
import { type Component, objectKey } from "@triarch/client";
import { internalIps, podRangesOf, type ClusterView } from "../cluster-state.ts";
import { firstResponding, gatewayOf, podAddresses, targetsAt } from "../pod-paths/pod-knock.ts";
import { nameList } from "../pod-paths/verdict.ts";
import type { ProblemReporter } from "../problem-reporter.ts";
import { attemptMs, respondingPort } from "./peer-check.ts";
import { peersOfRound, ringFrom, watchedCount, type Peer, type PeerState } from "./probe-plan.ts";

export interface ReachabilityOptions {
  readonly component: Pick<Component, "platform" | "clock" | "logger" | "signal">;
  readonly nodeName: string;
  readonly healthzPort: number;
  readonly clusterCidr: readonly string[];
  readonly nodeRoutes: boolean;
  readonly view: () => ClusterView | undefined;
  readonly problems: Pick<ProblemReporter, "report">;
}

export const suspectPath = "/suspect/";
const roundMs = 500;
const attempts = { own: 4, suspected: 3, lost: 1 } as const;
/** Nothing listens there, so a machine without a firewall rejects the connection, and wakes no process for it. */
const closedPort = componentPorts.kubeletReadOnly;
/** Suspicions come from any host or pod. */
const suspectedInFlightMax = 64;
const suspicionPauseMs = 1_000;
/** Each goes to every node. */
const announcements = { perMinuteMax: 12, timeoutMs: 1_000 };
/** A node that is Ready and fails this many checks without ever responding is behind a firewall. */
const firstChecksMax = 5;
/** So is a node of which only the pods respond in this many checks in a row. */
const filteredChecksMax = 5;
const witnessPodsMax = 2;

interface Knowledge {
  readonly state: PeerState;
  readonly failedChecks: number;
  readonly suspectedAtMs: number;
  /** It responded last time, and is tried first. */
  readonly port: number | undefined;
}

export class Reachability {
  readonly #options: ReachabilityOptions;
  readonly #listeners: ((nodeName: string) => void)[] = [];
  /** By name. An entry is dropped when its node's address changes. */
  readonly #knowledge = new Map<string, Knowledge>();
  readonly #checking = new Set<string>();
  /** By name: the checks in a row in which the node was silent, but its pod network responded. */
  readonly #filtered = new Map<string, number>();
  readonly #lost = new Set<string>();
  /** The nodes that serve something. */
  #ring: readonly Peer[] = [];
  #ringKey = "";
  #peers = new Map<string, Peer>();
  #isOutdated = true;
  #announcedAtMs: readonly number[] = [];

  constructor(options: ReachabilityOptions) {
    this.#options = options;
  }

  get lostNodes(): ReadonlySet<string> {
    return this.#lost;
  }

  get problem(): string | undefined {
    const names = [...this.#filtered].flatMap(([name, checks]) => (checks >= filteredChecksMax ? [name] : []));
    if (names.length === 0) return undefined;
    const port = `${this.#options.healthzPort}/tcp`;
    return `a firewall drops the probes of ${nameList(names)}, whose pods respond; open ${port} and the kubelet's port there`;
  }

  /** Whether the node or its pod network responds within a time that a slow link needs. */
  async respondsWithin(nodeName: string, timeoutMs: number): Promise<boolean> {
    const peer = this.#peers.get(nodeName);
    if (peer === undefined) return false;
    const targets = this.#portsOf(peer).map((port) => ({ host: peer.ip, port }));
    const host = firstResponding(this.#options.component.platform, targets, timeoutMs).then(Boolean, () => true);
    const pods = this.#podsRespond(nodeName, timeoutMs);
    return (await host) || pods;
  }

  /** For a node that has been lost, or has returned. */
  onChange(listener: (nodeName: string) => void): void {
    this.#listeners.push(listener);
  }

  /** Nodes, Services or endpoints have changed. */
  readonly refresh = (): void => void (this.#isOutdated = true);

  suspect(nodeName: string): void {
    const [peer, known] = [this.#peers.get(nodeName), this.#knowledge.get(nodeName)];
    if (peer === undefined || known?.state !== "up" || this.#checking.size >= suspectedInFlightMax) return;
    if (this.#options.component.clock.monotonicMs() - known.suspectedAtMs >= suspicionPauseMs)
      void this.#check(peer, attempts.suspected);
  }

  /**
   * Returns when the component is stopped.
   * @param onRound gets the same array until the ring changes
   */
  async run(onRound: (ring: readonly Peer[], round: number) => void): Promise<void> {
    const { platform, signal } = this.#options.component;
    for (let round = 0; !signal.aborted; round++) {
      if (this.#isOutdated) this.#readPeers();
      // A filtered node takes turns with the lost ones, so that its problem clears soon in a large cluster too.
      const turnOf = ({ name }: Peer): PeerState => (this.#filtered.has(name) ? "lost" : this.#stateOf(name));
      for (const peer of peersOfRound(this.#ring, turnOf, round)) {
        const state = this.#stateOf(peer.name);
        void this.#check(
          peer,
          state === "lost" ? attempts.lost : attempts.own,
          turnOf(peer) === "up" ? () => this.announce(peer.name) : undefined,
        );
      }
      onRound(this.#ring, round);
      await platform.timers.sleep(roundMs, { signal }).catch(() => undefined);
    }
  }

  #stateOf(name: string): PeerState {
    return this.#knowledge.get(name)?.state ?? "new";
  }

  #readPeers(): void {
    const { nodeName } = this.#options;
    const view = this.#options.view();
    if (view === undefined) return;
    this.#isOutdated = false;
    const hasBalancers = view.services.byIndex("type", "LoadBalancer").length > 0;
    const serves = (name: string): boolean => hasBalancers || view.slices.byIndex("node", name).length > 0;
    const peers = view.nodes.list().flatMap((node) => (objectKey(node) === nodeName ? [] : peerOf(node)));
    const current = new Map(peers.map((peer) => [peer.name, peer]));
    for (const [name, { ip }] of this.#peers) {
      if (current.get(name)?.ip === ip) continue;
      this.#knowledge.delete(name);
      this.#filtered.delete(name);
      this.#setLost(name, false);
      this.#options.problems.report(`peer ${name}`, []);
    }
    this.#peers = current;
    const probed = peers.filter(({ name }) => this.#lost.has(name) || this.#filtered.has(name) || serves(name));
    const ringKey = JSON.stringify(probed);
    if (ringKey !== this.#ringKey) this.#ring = ringFrom(nodeName, probed);
    this.#ringKey = ringKey;
  }

  async #check(peer: Peer, count: number, onDoubt?: () => void): Promise<void> {
    const { component } = this.#options;
    const { name, ip: host } = peer;
    if (this.#checking.has(name)) return;
    this.#checking.add(name);
    // The probes of the pods end no later than those of the host, so they do not delay the verdict on a lost node.
    let podsRespond = count === attempts.lost ? this.#podsRespond(name, roundMs) : undefined;
    const port = await respondingPort(component.platform, {
      host,
      ports: this.#portsOf(peer),
      attempts: count,
      onDoubt: () => {
        podsRespond = this.#podsRespond(name, (count - 2) * attemptMs);
        onDoubt?.();
      },
    });
    const isFiltered = port === undefined && (await podsRespond) === true;
    this.#checking.delete(name);
    if (this.#peers.get(name)?.ip !== host) return;
    const { state: before = "new", failedChecks: failedBefore = 0 } = this.#knowledge.get(name) ?? {};
    if (isFiltered) this.#filtered.set(name, (this.#filtered.get(name) ?? 0) + 1);
    else this.#filtered.delete(name);
    const isUp = port !== undefined || (isFiltered && before !== "new");
    const silentState = before === "new" ? "new" : "lost";
    const failedChecks = isUp ? 0 : failedBefore + 1;
    const suspectedAtMs = count === attempts.suspected ? component.clock.monotonicMs() : -Infinity;
    this.#knowledge.set(name, { state: isUp ? "up" : silentState, failedChecks, suspectedAtMs, port });
    this.#setLost(name, !isUp && before !== "new");
    if (before === "new") this.#reportUnprobed(peer, failedChecks >= firstChecksMax);
  }

  #portsOf({ name, kubeletPort }: Peer): number[] {
    const ports = [this.#knowledge.get(name)?.port, closedPort, this.#options.healthzPort, kubeletPort];
    return [...new Set(ports)].filter((port) => port !== undefined);
  }

  async #podsRespond(name: string, timeoutMs: number): Promise<boolean> {
    const { component, clusterCidr, nodeRoutes, healthzPort } = this.#options;
    const view = this.#options.view();
    const [cidr] = podRangesOf(view?.nodes.get(name), clusterCidr);
    if (view === undefined || cidr === undefined) return false;
    // No policy isolates the gateway. A third-party network may have given that address to a pod of another node.
    const ips = [...podAddresses(view, name, cidr).slice(0, witnessPodsMax), ...(nodeRoutes ? [gatewayOf(cidr)] : [])];
    return firstResponding(component.platform, targetsAt(ips, healthzPort), timeoutMs).then(Boolean, () => false);
  }

  #setLost(name: string, isLost: boolean): void {
    if (this.#lost.has(name) === isLost) return;
    if (isLost) this.#lost.add(name);
    else this.#lost.delete(name);
    this.#isOutdated = true;
    this.#options.component.logger.warn(
      { node: name },
      isLost ? "a node is unreachable; avoiding its endpoints" : "a node is no longer avoided",
    );
    for (const listener of this.#listeners) listener(name);
  }

  #reportUnprobed({ name, ip }: Peer, isSilent: boolean): void {
    const { view, nodeName, healthzPort, problems } = this.#options;
    const node = view()?.nodes.get(name) ?? {};
    const object = { apiVersion: "v1", kind: "Node", name, uid: node.metadata?.uid ?? "" };
    const message = `${nodeName || "A server"} has never reached ${ip} on TCP port ${healthzPort}, so it will not notice the loss of this node itself; open that port, or if the node is behind NAT, run \`triarch doctor\` on it`;
    problems.report(`peer ${name}`, isSilent && isReady(node) ? [{ object, reason: "ProbesBlocked", message }] : []);
  }

  /** Makes all other nodes probe this one. In a small cluster they watch it anyway. */
  announce(suspect: string): void {
    const { component, healthzPort: port } = this.#options;
    const nowMs = component.clock.monotonicMs();
    const recent = this.#announcedAtMs.filter((atMs) => nowMs - atMs < 60_000);
    if (this.#ring.length < watchedCount || recent.length >= announcements.perMinuteMax) return;
    this.#announcedAtMs = [...recent, nowMs];
    const options = {
      port,
      method: "POST",
      path: suspectPath + encodeURIComponent(suspect),
      agent: false,
      timeout: announcements.timeoutMs,
    };
    for (const { name, ip: host } of this.#peers.values()) {
      if (name === suspect || this.#lost.has(name)) continue;
      const call = request({ ...options, host }, (response) => response.destroy());
      call
        .on("error", () => undefined)
        .on("timeout", () => call.destroy())
        .end();
    }
  }
}

function peerOf(node: Node): Peer[] {
  const [ip] = internalIps(node);
  const port = node.status?.daemonEndpoints?.kubeletEndpoint?.Port ?? 0;
  return ip === undefined ? [] : [{ name: objectKey(node), ip, kubeletPort: isPort(port) ? port : undefined }];
}
