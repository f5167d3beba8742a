// The kubelet's volume metrics, under Kubernetes' names.
import { Gauge, Histogram, type Registry } from "@triarch/telemetry";
import type { VolumeUsage } from "./volume-plugin.ts";

/** Starts a timer. The operation is recorded when the result is called. */
export type OperationObserver = (
  operation: "volume_mount" | "volume_unmount",
  plugin: string,
) => (status: "success" | "fail-unknown") => void;

/** As `OperationObserver`, for a call to a CSI driver. */
export type CallObserver = (driver: string, method: string) => (grpcStatus: string) => void;

export interface VolumeCounts {
  readonly desired: number;
  readonly actual: number;
}

export interface ClaimUsage extends VolumeUsage {
  readonly namespace: string;
  readonly claim: string;
}

const buckets = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 15, 25, 50, 120, 300, 600];
const statistics: readonly (readonly [suffix: string, field: keyof VolumeUsage, help: string])[] = [
  ["capacity_bytes", "capacityBytes", "size of the volume"],
  ["available_bytes", "availableBytes", "bytes that can still be written to the volume"],
  ["used_bytes", "usedBytes", "bytes in use in the volume"],
  ["inodes", "inodes", "inodes of the volume"],
  ["inodes_free", "inodesFree", "free inodes of the volume"],
  ["inodes_used", "inodesUsed", "inodes in use in the volume"],
];

export function operationObserver(registry: Registry): OperationObserver {
  const histogram = new Histogram({
    name: "storage_operation_duration_seconds",
    help: "duration of setting up and tearing down volumes",
    labelNames: ["migrated", "operation_name", "status", "volume_plugin"],
    buckets,
    registers: [registry],
  });
  return (operation, plugin) => {
    const stop = histogram.startTimer({ migrated: "false", operation_name: operation, volume_plugin: plugin });
    return (status) => void stop({ status });
  };
}

export function callObserver(registry: Registry): CallObserver {
  const histogram = new Histogram({
    name: "csi_operations_seconds",
    help: "duration of calls to CSI drivers",
    labelNames: ["driver_name", "grpc_status_code", "method_name", "migrated"],
    buckets,
    registers: [registry],
  });
  return (driver, method) => {
    const stop = histogram.startTimer({ driver_name: driver, method_name: method, migrated: "false" });
    return (grpcStatus) => void stop({ grpc_status_code: grpcStatus });
  };
}

/** @param source `counts` is by plugin name */
export function registerVolumeGauges(
  registry: Registry,
  source: { counts(): ReadonlyMap<string, VolumeCounts>; claimUsages(): readonly ClaimUsage[] },
): void {
  new Gauge({
    name: "volume_manager_total_volumes",
    help: "volumes that the pods of this node need, and that are set up",
    labelNames: ["plugin_name", "state"],
    registers: [registry],
    collect() {
      this.reset();
      for (const [plugin, { desired, actual }] of source.counts()) {
        this.set({ plugin_name: plugin, state: "desired_state_of_world" }, desired);
        this.set({ plugin_name: plugin, state: "actual_state_of_world" }, actual);
      }
    },
  });
  for (const [suffix, field, help] of statistics) {
    new Gauge({
      name: `kubelet_volume_stats_${suffix}`,
      help,
      labelNames: ["namespace", "persistentvolumeclaim"],
      registers: [registry],
      collect() {
        this.reset();
        for (const { namespace, claim, [field]: value } of source.claimUsages()) {
          if (value !== undefined) this.set({ namespace, persistentvolumeclaim: claim }, value);
        }
      },
    });
  }
}
