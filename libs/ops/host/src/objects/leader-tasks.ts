// Runs the leader's tasks. Agents and followers never load this module.
import { isDeepStrictEqual } from "node:util";
import { clusterControllers } from "@triarch/auth";
import { callApi } from "@triarch/data-dir";
import { turnHolder, type OperationsStatus } from "@triarch/host-plan";
import { messageOf } from "@triarch/operation";
import { RecoveryKeyTask } from "./keys/recovery-key-task.ts";
import { RemovedServersTask } from "./keys/removed-servers.ts";
import { RotationTask } from "./keys/rotation-task.ts";
import { DrillTask } from "./drills/drill-task.ts";
import { PoolTask } from "./pools/pool-task.ts";
import { HealingTask } from "./lifecycle/healing-task.ts";
import { MaintenanceTask } from "./lifecycle/maintenance-task.ts";
import { UpgradeTask } from "./lifecycle/upgrade-task.ts";
import { clusterName, clustersPath, type ClusterObject } from "./definitions.ts";
import type { LeaderPass, LeaderTask } from "./leader-task.ts";

const timeoutMs = 3_000;
const path = `${clustersPath}/${clusterName}`;

/** Each with the user whose rights it has. */
function allTasks(): readonly (readonly [LeaderTask, string])[] {
  const { cluster, membership, rotation, maintenance, nodePool, drill } = clusterControllers;
  return [
    [new RecoveryKeyTask(), rotation],
    [new RotationTask(), rotation],
    [new RemovedServersTask(), membership],
    [new MaintenanceTask(), maintenance],
    [new UpgradeTask(), cluster],
    [new HealingTask(), membership],
    [new PoolTask(), nodePool],
    [new DrillTask(), drill],
  ];
}

export class LeaderTasks {
  readonly #tasks = allTasks();
  /** The last failure logged for each task, so that a lasting one is logged once. */
  readonly #failures = new Map<string, string>();

  /** One task's failure does not hold up the others. */
  async sync(
    pass: Omit<LeaderPass, "mayTakeTurn" | "writeProgress">,
  ): Promise<{ isBusy: boolean; cluster: ClusterObject }> {
    const { storeId } = pass.quorum;
    let { cluster } = pass;
    const put = async (target: string, body: ClusterObject): Promise<void> => {
      cluster = (await callApi<ClusterObject>(pass.topology, target, { method: "PUT", body, timeoutMs })) ?? cluster;
    };
    const writeAll = async (progress: OperationsStatus["progress"]): Promise<void> => {
      const operations = JSON.parse(JSON.stringify({ storeId, progress })) as OperationsStatus;
      if (cluster.status === undefined || isDeepStrictEqual(operations, cluster.status.operations)) return;
      await put(`${path}/status`, { ...cluster, status: { ...cluster.status, operations } });
    };
    const stored = cluster.status?.operations;
    if (stored !== undefined && stored.storeId !== storeId && cluster.spec?.operations !== undefined)
      await put(path, { ...cluster, spec: { ...cluster.spec, operations: undefined } });
    if (stored?.storeId !== storeId) await writeAll({});

    let isBusy = false;
    for (const [task, apiUser] of this.#tasks) {
      try {
        const isTaskBusy = await task.sync({
          ...pass,
          topology: { ...pass.topology, apiUser },
          cluster,
          mayTakeTurn: (turnHolder(cluster.status ?? {}) ?? task.name) === task.name,
          writeProgress: (progress) => writeAll({ ...cluster.status?.operations?.progress, [task.name]: progress }),
        });
        isBusy ||= isTaskBusy;
        this.#failures.delete(task.name);
      } catch (error) {
        const line = `${task.name} failed; retrying: ${messageOf(error)}`;
        if (this.#failures.get(task.name) !== line && !pass.signal.aborted) pass.say(line);
        this.#failures.set(task.name, line);
      }
    }
    return { isBusy, cluster };
  }
}
