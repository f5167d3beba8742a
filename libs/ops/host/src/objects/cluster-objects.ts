// Every server reads the Cluster object at each pass. The one whose member leads also installs the definitions, runs
// `planRollout`, and writes the statuses.
import { isDeepStrictEqual } from "node:util";
import { clusterControllers } from "@triarch/auth";
import { callApi, validateSharedSettings, type ApiRequest, type Topology } from "@triarch/data-dir";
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
} from "@triarch/host-plan";
import { hasFailed } from "@triarch/operation";
import type { Machine } from "../machine/machine.ts";
import type { BackupObject } from "./backup-object.ts";
import { clusterName, clustersPath, objectDefinitions, objectsApiVersion, type ClusterObject } from "./definitions.ts";
import { applyObject, HostObjects, hostStatusOf, type HostStatus } from "./host-objects.ts";
import type { LeaderTasks } from "./leader-tasks.ts";

export interface KnownReports {
  /** Of this machine's hosts. */
  readonly own: readonly HostReport[];
  readonly peers: readonly HostReport[];
}

const timeoutMs = 3_000;
/** A change takes a few writes in a row: the spec after a restore, the phase, the turn. */
const writesPerPassMax = 4;

export class ClusterObjects {
  readonly hosts: HostObjects;
  readonly #machine: Machine;
  readonly #signal: () => AbortSignal;
  readonly #say: (line: string) => void;
  #tasks: LeaderTasks | undefined;
  #areTasksBusy = false;
  #operations: OperationsStatus | undefined;
  #backups: BackupObject | undefined;
  #rollout: RolloutStatus | undefined;
  #hasDefinitions = false;
  #readyMaster = "";
  #turn = { key: "", sinceMs: 0 };

  /** @param signal aborts when the supervisor stops */
  constructor(machine: Machine, signal: () => AbortSignal, say: (line: string) => void) {
    this.#say = say;
    this.#signal = signal;
    this.#machine = machine;
    this.hosts = new HostObjects(() => this.#topology());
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
    this.#readyMaster = own.find(({ isApiReady }) => isApiReady)?.name ?? "";
    const leader = own.find(({ memberRole }) => memberRole === "leader");
    let cluster = await this.#call(`${clustersPath}/${clusterName}`);
    if (leader === undefined) {
      this.hosts.forget([...quorum.servers, ...(quorum.learners ?? [])].map(({ name }) => name));
      return this.#take(cluster, quorum);
    }
    if (cluster === undefined || !this.#hasDefinitions) await this.#install();
    cluster ??= await this.#call(clustersPath, {
      body: { apiVersion: objectsApiVersion, kind: "Cluster", metadata: { name: clusterName } },
    });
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
    this.#tasks ??= new (await import("./leader-tasks.ts")).LeaderTasks();
    const tools = { machine: this.#machine, topology: this.#topology(), signal: this.#signal(), say: this.#say };
    const tasks = await this.#tasks.sync({ ...tools, cluster, quorum, leader, reports });
    this.#areTasksBusy = tasks.isBusy;
    cluster = tasks.cluster;
    this.#take(cluster, quorum);
    this.#backups ??= new (await import("./backup-object.ts")).BackupObject(this.#signal);
    const pass = { topology: this.#topology(), cluster, storeId: quorum.storeId, etcdUrl: leader.endpoint.etcdUrl };
    await this.#backups.sync({ ...pass, mayWriteSpec: !this.#isRollingOut });
  }

  /** With a master first that is ready. Of several on one machine, the first may be the one that is down. */
  #topology(): Topology {
    const { topology } = this.#machine;
    const offset = topology.masters.findIndex(({ name }) => name === this.#readyMaster);
    const urls = { ...topology.urls, api: topology.urls.api.slice(Math.max(0, offset)) };
    return { ...topology, urls, apiUser: clusterControllers.cluster };
  }

  #take(cluster: ClusterObject | undefined, { storeId }: Quorum): void {
    this.#rollout = cluster?.status?.rollout?.storeId === storeId ? cluster.status.rollout : undefined;
    this.#operations = cluster?.status?.operations?.storeId === storeId ? cluster.status.operations : undefined;
  }

  async #install(): Promise<void> {
    for (const body of objectDefinitions()) {
      await applyObject(
        this.#topology(),
        `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${body.metadata.name}`,
        body,
      );
    }
    this.#hasDefinitions = true;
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
    const path = `${clustersPath}/${clusterName}`;
    if (plan.spec !== undefined)
      return this.#call(path, { method: "PUT", body: { ...cluster, spec: { ...cluster.spec, settings: plan.spec } } });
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
    return this.#call(`${path}/status`, { method: "PUT", body: { ...cluster, status } });
  }

  #turnAgeMs(rollout: RolloutStatus | undefined): number {
    const key = JSON.stringify([rollout?.turn, rollout?.phase, rollout?.observedGeneration]);
    if (key !== this.#turn.key) this.#turn = { key, sinceMs: performance.now() };
    return performance.now() - this.#turn.sinceMs;
  }

  #call(path: string, request: ApiRequest = {}): Promise<ClusterObject | undefined> {
    return callApi<ClusterObject>(this.#topology(), path, { ...request, timeoutMs });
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
