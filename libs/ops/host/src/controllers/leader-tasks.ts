// Runs the leader's tasks. Agents and followers never load this module.
import { isDeepStrictEqual } from "node:util";
import { clusterControllers } from "@triarch/auth";
import { type ClusterObject, HostRegistry, objectRefs } from "@triarch/cluster-api";
import { turnHolder, type OperationsStatus } from "@triarch/plans";
import { messageOf } from "@triarch/reporting";
import { deploymentOf } from "./deployment.ts";
import { RecoveryKeyTask } from "./keys/recovery-key-task.ts";
import { RemovedServersTask } from "./keys/removed-servers.ts";
import { RotationTask } from "./keys/rotation-task.ts";
import { VolumeKeyTask } from "./keys/volume-key-task.ts";
import { DrillTask } from "./drills/drill-task.ts";
import { PoolTask } from "./pools/pool-task.ts";
import { HealingTask } from "./lifecycle/healing-task.ts";
import { MaintenanceTask } from "./lifecycle/maintenance-task.ts";
import { UpgradeTask } from "./lifecycle/upgrade-task.ts";
import type { LeaderPass, LeaderTask } from "./leader-task.ts";
import type { ControllerPorts } from "./ports.ts";

const writeTimeoutMs = 3_000;
/** The reconciler's pass waits for a task's requests. The pools' run beside it, and may take longer. */
const taskTimeoutMs = 5_000;
const poolTimeoutMs = 10_000;

/** A pass, before it has the rights of a task. */
export type SharedPass = Omit<
  LeaderPass,
  "kube" | "kubeAt" | "registry" | "deployment" | "mayTakeTurn" | "writeProgress"
> &
  Pick<ControllerPorts, "api">;

interface TaskEntry {
  readonly task: LeaderTask;
  /** The user whose rights it has. */
  readonly user: string;
  readonly timeoutMs?: number;
}

function allTasks(): readonly TaskEntry[] {
  const { cluster, membership, rotation, maintenance, nodePool, drill } = clusterControllers;
  return [
    { task: new RecoveryKeyTask(), user: rotation },
    { task: new VolumeKeyTask(), user: rotation },
    { task: new RotationTask(), user: rotation },
    { task: new RemovedServersTask(), user: membership },
    { task: new MaintenanceTask(), user: maintenance },
    { task: new UpgradeTask(), user: cluster },
    { task: new HealingTask(), user: membership },
    { task: new PoolTask(), user: nodePool, timeoutMs: poolTimeoutMs },
    { task: new DrillTask(), user: drill },
  ];
}

export class LeaderTasks {
  readonly #tasks = allTasks();
  /** The last failure logged for each task, so that a lasting one is logged once. */
  readonly #failures = new Map<string, string>();

  /** One task's failure does not hold up the others. */
  async sync({ api, ...pass }: SharedPass): Promise<{ isBusy: boolean; cluster: ClusterObject }> {
    const { storeId } = pass.quorum;
    let { cluster } = pass;
    const kube = api({ user: clusterControllers.cluster, timeoutMs: writeTimeoutMs });
    const writeAll = async (progress: OperationsStatus["progress"]): Promise<void> => {
      const operations = JSON.parse(JSON.stringify({ storeId, progress })) as OperationsStatus;
      if (cluster.status === undefined || isDeepStrictEqual(operations, cluster.status.operations)) return;
      const status = { ...cluster.status, operations };
      cluster = await kube.update(objectRefs.clusters, { ...cluster, status }, { subresource: "status" });
    };
    const stored = cluster.status?.operations;
    if (stored !== undefined && stored.storeId !== storeId && cluster.spec?.operations !== undefined)
      cluster = await kube.update(objectRefs.clusters, {
        ...cluster,
        spec: { ...cluster.spec, operations: undefined },
      });
    if (stored?.storeId !== storeId) await writeAll({});

    const registry = new HostRegistry(api({ user: clusterControllers.membership }));
    const deployment = deploymentOf(pass.topology);
    let isBusy = false;
    for (const { task, user, timeoutMs = taskTimeoutMs } of this.#tasks) {
      if (deployment.idleTasks.includes(task.name)) continue;
      try {
        const isTaskBusy = await task.sync({
          ...pass,
          kube: api({ user, timeoutMs }),
          kubeAt: (server) => api({ user, timeoutMs, server }),
          registry,
          deployment,
          cluster,
          mayTakeTurn: (turnHolder(cluster.status ?? {}) ?? task.name) === task.name,
          writeProgress: (progress) => writeAll({ ...cluster.status?.operations?.progress, [task.name]: progress }),
        });
        isBusy ||= isTaskBusy;
        this.#failures.delete(task.name);
      } catch (error) {
        const line = `${task.name} failed; retrying: ${messageOf(error)}`;
        if (this.#failures.get(task.name) !== line && !pass.signal.aborted)
          pass.logger.warn({ task: task.name, error }, line);
        this.#failures.set(task.name, line);
      }
    }
    return { isBusy, cluster };
  }
}
