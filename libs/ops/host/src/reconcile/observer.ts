// Finds out what `planHost` needs to know about one host. It changes nothing.
import { isApiReady, ifExists, serverClient } from "@triarch/cluster-api";
import { lacksOnlyNetwork, type Node } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { observeStore } from "@triarch/host-files";
import {
  expectedStoreId,
  isStarted,
  mayRunServer,
  ordersOf,
  settingsTargetOf,
  type CredentialPeriod,
  type DesiredHost,
  type HostReport,
  type ObservedHost,
  type ObservedStore,
  type OperationsStatus,
  type Peer,
  type RolloutStatus,
} from "@triarch/plans";
import { messageOf } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import type { Machine, PeerNews } from "../machine/machine.ts";
import { currentReadyCondition } from "../machine/this-run.ts";
import type { ProcessGroups } from "./process-groups.ts";

export interface ObserverOptions {
  readonly machine: Machine;
  readonly groups: ProcessGroups;
  /** The latest report of each host of this machine. */
  readonly reports: ReadonlyMap<string, HostReport>;
  readonly rollout: () => RolloutStatus | undefined;
  readonly operations: () => OperationsStatus | undefined;
}

export interface Observation {
  readonly observed: ObservedHost;
  /** The member that reported the quorum. */
  readonly quorumUrl: string | undefined;
  /** Why the members that were asked reported none. */
  readonly quorumFailures: readonly string[];
  /** Of the other servers. */
  readonly reports: readonly HostReport[];
  readonly news: PeerNews | undefined;
}

const noStore: ObservedStore = { isUnreachable: false, tag: undefined, hasLog: false, hasDatabase: false };

export class Observer {
  readonly #platform: Platform;
  readonly runId: string;
  readonly #options: ObserverOptions;
  /** For each host, the start of the kubelet whose Node has been ready. The API is not polled after that. */
  readonly #readyKubelets = new Map<string, number>();
  #trial: { readonly key: string; readonly sinceMs: number } | undefined;

  constructor(platform: Platform, options: ObserverOptions) {
    this.#platform = platform;
    this.runId = platform.random.uuid();
    this.#options = options;
  }

  /** @param credentials observed once for all hosts of the machine */
  async observe(desired: DesiredHost, credentials: CredentialPeriod | undefined): Promise<Observation> {
    const { machine, groups } = this.#options;
    const { name } = desired;
    const server = machine.topology.servers.find((candidate) => candidate.name === name);
    const nowMs = this.#platform.clock.nowMs();
    const mayCall = credentials !== undefined && credentials.notBeforeMs <= nowMs && nowMs < credentials.notAfterMs;
    const states = {
      port: (await machine.network?.portState()) ?? "empty",
      apiserver: groups.state(name, "apiserver"),
      control: groups.state(name, "control"),
      node: groups.state(name, "node"),
    };
    const [news, address, isReady, nodeProblem] = await Promise.all([
      mayCall ? this.#news(desired) : undefined,
      machine.network?.address() ?? { hasAddress: true, detectedAddress: undefined },
      mayCall && isStarted(states.apiserver) && isApiReady(machine.topology, name, { platform: this.#platform }),
      this.#nodeProblem(name),
    ]);
    const store = server === undefined ? noStore : observeStore(server.dataDir, { platform: this.#platform });
    const isStarting =
      !isReady && states.apiserver !== "failing" && mayRunServer(desired, store) && !isLearner(desired);
    const members = news && server && !isStarting ? await this.#members(desired, news.peers, isReady) : undefined;
    const rollout = this.#options.rollout();
    const operations = this.#options.operations();
    const observed: ObservedHost = {
      runId: this.#runIdOf(name),
      ...address,
      credentials,
      store,
      groups: states,
      peers: news?.peers,
      notices: news?.notices ?? [],
      isRemoved: news?.isRemoved === true,
      hasStoppedPods: machine.network && groups.withoutPods.has(name),
      otherCasAt: news?.otherCasAt,
      quorum: members?.quorum,
      learnerLag: members?.lag,
      isApiReady: isReady,
      nodeProblem,
      // An agent has its target from a server. A local worker has none, because it shares the servers' settings.
      target: desired.role === "agent" ? news?.target : rollout && settingsTargetOf(rollout, desired),
      orders: desired.role === "agent" ? news?.orders : operations && ordersOf(operations, name),
      versions: await machine.installation?.versions(),
      serverAgeMs:
        this.#platform.clock.monotonicMs() - (groups.started(server?.process ?? "")?.startedAtMonotonicMs ?? Infinity),
      trialAgeMs: this.#trialAgeMs(desired),
    };
    const quorumFailures = members?.quorum === undefined ? (members?.failures ?? []) : [];
    return { observed, quorumUrl: members?.etcdUrl, quorumFailures, reports: news?.reports ?? [], news };
  }

  #runIdOf(host: string): string {
    return `${this.runId}/${host}`;
  }

  async #news({ name }: DesiredHost): Promise<PeerNews> {
    const { machine, reports } = this.#options;
    if (machine.network !== undefined) return machine.network.exchange(reports.get(name));
    const others = [...reports.values()].filter((report) => report.role === "server" && report.name !== name);
    // A server that is about to restart reports itself unready. Here hosts take turns, so it still counts until it does.
    const peers = others.map((report) => ({ ...report, isApiReady: report.hasQuorum }));
    return { peers, reports: others, notices: [] };
  }

  /** A server that works reads its own member. Any other reads those of the peers. */
  async #members(desired: DesiredHost, peers: readonly Peer[], isReady: boolean) {
    const { topology } = this.#options.machine;
    const { readQuorum, learnerLag } = await import("./store-members.ts");
    const own = desired.endpoint.etcdUrl;
    const serving = peers.filter((peer) => peer.isServing && peer.name !== desired.name);
    const others = serving.toSorted((left, right) => Number(right.hasQuorum) - Number(left.hasQuorum));
    const urls = isReady && !isLearner(desired) ? [own] : others.map(({ endpoint }) => endpoint.etcdUrl);
    const { found, failures } = await readQuorum(
      this.#platform,
      topology,
      [...new Set(urls)],
      expectedStoreId(desired),
    );
    const lag =
      found && isLearner(desired)
        ? await learnerLag(this.#platform, topology, { learner: own, voter: found.etcdUrl })
        : undefined;
    return { ...found, lag, failures };
  }

  async #nodeProblem(host: string): Promise<string | undefined> {
    const { machine, groups } = this.#options;
    const { topology } = machine;
    const worker = topology.workers.find(({ name }) => name === host);
    if (worker === undefined) return undefined;
    const startedAtMs = groups.started(worker.kubelet.process)?.startedAtMs;
    if (startedAtMs === undefined) return "the kubelet is starting";
    if (this.#readyKubelets.get(host) === startedAtMs) return undefined;
    const crashLoop = groups.crashLoopOf(worker.kubelet.process);
    if (crashLoop !== undefined) return crashLoop;
    const server = Math.floor(this.#platform.clock.monotonicMs() / 1_000);
    try {
      const kube = serverClient(this.#platform, topology, { identity: `${host}-kubelet`, server, timeoutMs: 2_000 });
      const node = await ifExists(kube.get<Node>(resourceRefs.nodes, { name: host }));
      // After the clock has been set back, the kubelet's times are before its start.
      const ageMs =
        this.#platform.clock.monotonicMs() - (groups.started(worker.kubelet.process)?.startedAtMonotonicMs ?? 0);
      const nowMs = this.#platform.clock.nowMs();
      const ready = node && currentReadyCondition(node, { startedAtMs: nowMs - ageMs, nowMs });
      // A network provider is installed through the API after the host has started, so the host cannot wait for it.
      if (ready?.status !== "True" && !lacksOnlyNetwork(ready)) return ready?.message ?? "the kubelet is starting";
    } catch (error) {
      return `cannot reach the API: ${messageOf(error)}`;
    }
    this.#readyKubelets.set(host, startedAtMs);
    return undefined;
  }

  #trialAgeMs({ settings: { trial } }: DesiredHost): number {
    const key = JSON.stringify(trial ?? null);
    if (this.#trial?.key !== key) this.#trial = { key, sinceMs: this.#platform.clock.monotonicMs() };
    return this.#platform.clock.monotonicMs() - this.#trial.sinceMs;
  }
}

function isLearner({ membership }: DesiredHost): boolean {
  return membership.kind === "member" && membership.isLearner;
}
