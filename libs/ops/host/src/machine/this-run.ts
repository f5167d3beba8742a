// A store that was restarted or restored holds the statuses of an earlier run. Readiness checks must not trust them.
import { isReady, type Node, type Pod } from "@triarch/apimachinery";

/** From the start of this run's processes until now, in wall-clock time. */
export interface RunPeriod {
  readonly startedAtMs: number;
  readonly nowMs: number;
}

/** A time in the future comes from a machine whose clock was ahead. Most API times are cut to whole seconds. */
export function isInRun(time: string | undefined, { startedAtMs, nowMs }: RunPeriod): boolean {
  const timeMs = Date.parse(time ?? "");
  const resolutionMs = time?.includes(".") === true ? 1 : 1_000;
  return timeMs > startedAtMs - resolutionMs && timeMs <= nowMs;
}

/** The node's Ready condition, if its kubelet has written it in this run. */
export function currentReadyCondition({ status }: Node, run: RunPeriod) {
  const ready = status?.conditions?.find(({ type }) => type === "Ready");
  return isInRun(ready?.lastHeartbeatTime, run) ? ready : undefined;
}

/** Whether the pod is ready with containers that were started in this run. */
export function isPodReadyInRun(pod: Pod, run: RunPeriod): boolean {
  const containers = pod.status?.containerStatuses ?? [];
  return (
    isReady(pod) && containers.length > 0 && containers.every(({ state }) => isInRun(state?.running?.startedAt, run))
  );
}
