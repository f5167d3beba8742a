// Every server reads the Cluster object at each pass. The one whose member leads also installs the definitions, runs
// `planRollout`, and writes the statuses.
import { isDeepStrictEqual } from "node:util";
import {
  applyObject,
  clusterName,
  type ClusterObject,
  type HostStatus,
  hostStatusOf,
  ifExists,
  objectDefinitions,
  objectRefs,
  objectsApiVersion,
  type ServerClientOptions,
} from "@triarch/cluster-api";
import { clusterControllers } from "@triarch/auth";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { validateSharedSettings } from "@triarch/host-files";
import {
  addressOf,
  failuresTolerated,
  planRollout,
  turnHolder,
  type HostReport,
  type OperationsStatus,
  type Quorum,
  type RolloutStatus,
  type SharedSettings,
} from "@triarch/plans";
import { hasFailed } from "@triarch/reporting";
import { type Logger } from "@triarch/telemetry";
import type { BackupObject } from "./backups/backup-object.ts";
import { HostObjects } from "./host-objects.ts";
import type { ControllerMachine, LeaderPass } from "./leader-task.ts";
import type { LeaderTasks } from "./leader-tasks.ts";
import type { ControllerPorts } from "./ports.ts";

export interface KnownReports {
  /** Of this machine's hosts. */
  readonly own: readonly HostReport[];
  readonly peers: readonly HostReport[];
}

export interface ClusterObjectsOptions {
  readonly logger: Logger;
  readonly machine: ControllerMachine;
  readonly ports: ControllerPorts;
  /** Aborts when the supervisor stops. */
  readonly signal: AbortSignal;
}

const timeoutMs = 3_000;
/** A change takes a few writes in a row: the spec after a restore, the phase, the turn. */
const writesPerPassMax = 4;

export class ClusterObjects {
  readonly hosts: HostObjects;
  readonly #options: ClusterObjectsOptions;
  readonly #logger: Logger;
  #tasks: LeaderTasks | undefined;
  #areTasksBusy = false;
  #operations: OperationsStatus | undefined;
  #backups: BackupObject | undefined;
  #rollout: RolloutStatus | undefined;
  #hasDefinitions = false;
  #readyServer = "";
  #turn = { key: "", sinceMs: 0 };

  constructor(options: ClusterObjectsOptions) {
    this.#options = options;
    this.#logger = options.logger;
    this.hosts = new HostObjects(() => this.#kube(), options.ports.clock);
  }

  /** As last read. Undefined until the leader has taken the object into this store, so a restored one has no effect. */
  get rollout(): RolloutStatus | undefined {
    return this.#rollout;
  }

  /** As last read, and only if it was written in this store. */
  get operations(): OperationsStatus | undefined {
    return this.#operations;
  }

  /** The next pass should come soon. */
  get isBusy(): boolean {
    return this.#isRollingOut || this.#areTasksBusy || turnHolder({ operations: this.#operations }) !== undefined;
  }

  /** A rollout is in progress, or the object is not there yet. */
  get #isRollingOut(): boolean {
    return (
      this.#rollout === undefined ||
      this.#rollout.turn !== undefined ||
      ["Progressing", "RollingBack"].includes(this.#rollout.phase)
    );
  }

  async sync(quorum: Quorum, { own, peers }: KnownReports): Promise<void> {
    this.#rollout = undefined;
    this.#operations = undefined;
    this.#areTasksBusy = false;
    this.#readyServer = own.find(({ isApiReady }) => isApiReady)?.name ?? "";
    const leader = own.find(({ memberRole }) => memberRole === "leader");
    let cluster = await ifExists(this.#kube().get<ClusterObject>(objectRefs.clusters, { name: clusterName }));
    if (leader === undefined) {
      this.hosts.forget([...quorum.servers, ...(quorum.learners ?? [])].map(({ name }) => name));
      return this.#take(cluster, quorum);
    }
    if (cluster === undefined || !this.#hasDefinitions) await this.#install();
    cluster ??= await this.#create();
    const writtenIn = cluster?.status?.rollout?.storeId;
    if (writtenIn !== undefined && writtenIn !== quorum.storeId) await this.hosts.dropWireGuardKeys();
    const reports = [
      ...own,
      ...peers.filter(
        ({ name, storeId }) =>
          !own.some((report) => report.name === name) && (storeId === undefined || storeId === quorum.storeId),
      ),
    ];
    for (let count = 0; cluster !== undefined && count < writesPerPassMax; count++) {
      const written = await this.#write(cluster, { quorum, leader, reports });
      if (written === undefined) break;
      cluster = written;
    }
    this.#take(cluster, quorum);
    if (cluster === undefined) return;
    await this.hosts.writeAll(hostStatuses(quorum, reports));
    await this.#runTasks({ cluster, quorum, leader, reports });
  }

  /** Agents and followers load neither module. */
  async #runTasks(view: Pick<LeaderPass, "cluster" | "quorum" | "leader" | "reports">): Promise<void> {
    const { machine, ports, signal } = this.#options;
    const { topology } = machine;
    const localAgents = machine.localAgents?.bind(machine);
    const api: ControllerPorts["api"] = (options) => this.#api(options);
    const { LeaderTasks } = await import("./leader-tasks.ts");
    this.#tasks ??= new LeaderTasks();
    const { isBusy, cluster } = await this.#tasks.sync({
      ...ports,
      ...view,
      api,
      topology,
      localAgents,
      signal,
      logger: this.#logger,
    });
    this.#areTasksBusy = isBusy;
    this.#take(cluster, view.quorum);
    const { BackupObject } = await import("./backups/backup-object.ts");
    this.#backups ??= new BackupObject(ports);
    await this.#backups.sync({
      kube: this.#kube(),
      cluster,
      storeId: view.quorum.storeId,
      etcdUrl: view.leader.endpoint.etcdUrl,
      defaultDirectory: topology.paths.snapshots,
      isServer: !topology.isLocal,
      mayWriteSpec: !this.#isRollingOut,
    });
  }

  #kube(): KubeClient {
    return this.#api({ user: clusterControllers.cluster, timeoutMs });
  }

  /** Counts from a server that is ready. Of several on one machine, the first may be the one that is down. */
  #api({ server = 0, ...options }: ServerClientOptions): KubeClient {
    const { machine, ports } = this.#options;
    const offset = machine.topology.servers.findIndex(({ name }) => name === this.#readyServer);
    return ports.api({ ...options, server: Math.max(0, offset) + server });
  }

  #take(cluster: ClusterObject | undefined, { storeId }: Quorum): void {
    this.#rollout = cluster?.status?.rollout?.storeId === storeId ? cluster.status.rollout : undefined;
    this.#operations = cluster?.status?.operations?.storeId === storeId ? cluster.status.operations : undefined;
  }

  async #install(): Promise<void> {
    for (const definition of objectDefinitions())
      await applyObject(this.#kube(), resourceRefs.customResourceDefinitions, definition);
    this.#hasDefinitions = true;
  }

  /** @returns undefined while the definition that was just installed is not served yet */
  #create(): Promise<ClusterObject | undefined> {
    const cluster: ClusterObject = { apiVersion: objectsApiVersion, kind: "Cluster", metadata: { name: clusterName } };
    return ifExists(this.#kube().create(objectRefs.clusters, cluster));
  }

  /** @returns undefined if there was nothing to write */
  async #write(
    cluster: ClusterObject,
    { quorum, leader, reports }: { quorum: Quorum; leader: HostReport; reports: readonly HostReport[] },
  ) {
    const spec = cluster.spec?.settings ?? {};
    const { rollout, operations } = cluster.status ?? {};
    const voters = quorum.members
      .filter(({ isLearner }) => !isLearner)
      .map(({ id, name }) => ({ name, report: reports.find(({ endpoint }) => endpoint.id === id) }));
    const plan = planRollout({
      spec,
      generation: cluster.metadata.generation ?? 0,
      problem: rollout && problemOf(spec, rollout.settled),
      status: rollout,
      storeId: quorum.storeId,
      own: leader,
      voters: [...voters, ...standbysInRollout(reports, rollout)],
      turnAgeMs: this.#turnAgeMs(rollout),
    });
    if (plan.spec !== undefined)
      return this.#kube().update<ClusterObject>(objectRefs.clusters, {
        ...cluster,
        spec: { ...cluster.spec, settings: plan.spec },
      });
    const readyVoters = voters.filter(({ report }) => report?.isApiReady === true).length;
    const mustWait =
      plan.status?.turn !== undefined && (turnHolder({ rollout, operations }) ?? "settings") !== "settings";
    const status = {
      voters: voters.length,
      readyVoters,
      failuresTolerated: failuresTolerated(voters.length, readyVoters),
      leader: leader.name,
      incarnation: leader.incarnation.number,
      rollout: mustWait ? rollout : (plan.status ?? rollout),
      operations,
      backup: cluster.status?.backup,
    };
    if (isDeepStrictEqual(JSON.parse(JSON.stringify(status)), cluster.status)) return undefined;
    return this.#kube().update<ClusterObject>(objectRefs.clusters, { ...cluster, status }, { subresource: "status" });
  }

  #turnAgeMs(rollout: RolloutStatus | undefined): number {
    const key = JSON.stringify([rollout?.turn, rollout?.phase, rollout?.observedGeneration]);
    const nowMs = this.#options.ports.clock.monotonicMs();
    if (key !== this.#turn.key) this.#turn = { key, sinceMs: nowMs };
    return nowMs - this.#turn.sinceMs;
  }
}

function problemOf(spec: SharedSettings, settled: SharedSettings): string | undefined {
  try {
    validateSharedSettings(spec, settled);
    return undefined;
  } catch (error) {
    if (hasFailed(error, "usage")) return error.message;
    throw error;
  }
}

/** A standby takes its turn like a voter, but one that is not ready holds up nothing, and catches up later. */
function standbysInRollout(reports: readonly HostReport[], rollout: RolloutStatus | undefined) {
  return reports
    .filter(({ name, isStandby, state }) => isStandby === true && (state.kind === "ready" || name === rollout?.turn))
    .map((report) => ({ name: report.name, report }));
}

function hostStatuses(
  { servers, learners = [] }: Quorum,
  reports: readonly HostReport[],
): ReadonlyMap<string, HostStatus> {
  const silent = [...servers, ...learners].map(({ name, peerUrl }): [string, HostStatus] => [
    name,
    { role: "server", address: addressOf(peerUrl), state: "Unreachable" },
  ]);
  return new Map([...silent, ...reports.map((report): [string, HostStatus] => [report.name, hostStatusOf(report)])]);
}
