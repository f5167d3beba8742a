// Reads the progress of upgrades, maintenance and healing from the Cluster object's status.
import type { HostOrders } from "../model/observed.ts";
import type { OperationProgress, OperationsStatus } from "../model/operations.ts";
import type { HealingProgress } from "./plan-healing.ts";
import { isAdmitted, type MaintenanceProgress } from "./plan-maintenance.ts";
import type { UpgradeProgress } from "./plan-upgrade.ts";

export interface LifecycleProgress {
  readonly upgrade?: UpgradeProgress | undefined;
  readonly maintenance?: MaintenanceProgress | undefined;
  readonly healing?: HealingProgress | undefined;
}

export function lifecycleProgress(operations: OperationsStatus | undefined): LifecycleProgress {
  const { upgrade, maintenance, healing } = (operations?.progress ?? {}) as LifecycleProgress;
  return { upgrade, maintenance, healing };
}

/** These hosts may be off on purpose, and must not be replaced as dead. */
export function hostsInMaintenance(operations: OperationsStatus | undefined): readonly string[] {
  return (lifecycleProgress(operations).maintenance?.hosts ?? []).filter(isAdmitted).map(({ name }) => name);
}

/** The hosts that are in maintenance, or are restarting for an upgrade or new settings. Those turns have time limits. */
export function excusedHosts(status: {
  readonly rollout?: OperationProgress | undefined;
  readonly operations?: OperationsStatus | undefined;
}): readonly string[] {
  const turns = [lifecycleProgress(status.operations).upgrade?.turn ?? [], status.rollout?.turn ?? []].flat();
  return [...hostsInMaintenance(status.operations), ...turns];
}

/** The orders that the operations give to one host. */
export function ordersOf(operations: OperationsStatus, name: string): HostOrders {
  const { upgrade, healing } = lifecycleProgress(operations);
  return {
    restartOn: upgrade?.turn === name ? upgrade.version : undefined,
    isDemoted: healing?.demoting?.name === name,
  };
}
