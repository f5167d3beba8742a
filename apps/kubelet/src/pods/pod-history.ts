// Containers can vanish from the runtime: `triarch down` and `docker container prune` remove them. The pod's status then
// stands in for them, so that restart counts continue and a pod that must run once does not run again. Pure.
import { parseTime, type ContainerState, type ContainerStatus, type Pod } from "@triarch/apimachinery";
import type { ContainerRecord } from "@triarch/cri";
import { allStatuses, uidOf } from "../model/pod-containers.ts";

export interface KnownContainer extends ContainerRecord {
  /** Known from the status only. */
  readonly missing?: boolean;
  /** The kubelet stopped it in order to restart it, whatever its restart policy. */
  readonly replacing?: boolean;
  /** All containers of the pod are restarting, and this one is from before that. */
  readonly superseded?: boolean;
}

/** How Kubernetes reports a container whose end is unknown. */
export const unknownExit = {
  exitCode: 137,
  reason: "ContainerStatusUnknown",
  message: "The container could not be located when the pod was terminated",
} as const;

/** The runtime's containers and those that only the status knows, newest first. */
export function withHistory(pod: Pod, records: readonly ContainerRecord[], nowMs: number): readonly KnownContainer[] {
  const missing = allStatuses(pod.status)
    .flatMap((status) => {
      const isCurrent = status.lastState?.terminated?.containerID === status.containerID;
      return [
        pastRun(pod, status, { state: status.state, attempt: status.restartCount, nowMs }),
        pastRun(pod, status, { state: status.lastState, attempt: status.restartCount - (isCurrent ? 0 : 1), nowMs }),
      ];
    })
    .filter((run) => run !== undefined)
    .filter((run) => !records.some(({ name, attempt }) => name === run.name && attempt === run.attempt));
  return [...records, ...missing].sort((left, right) => right.attempt - left.attempt);
}

function pastRun(
  pod: Pod,
  status: ContainerStatus,
  { state, attempt, nowMs }: { state: ContainerState | undefined; attempt: number; nowMs: number },
): KnownContainer | undefined {
  const { running, terminated } = state ?? {};
  const id = terminated?.containerID ?? (running === undefined ? undefined : status.containerID);
  if (id === undefined) return undefined;
  const startedAtMs = parseTime((running ?? terminated)?.startedAt ?? "") ?? nowMs;
  const { exitCode, reason = "", message } = terminated ?? unknownExit;
  const finishedAtMs = parseTime(terminated?.finishedAt ?? "") ?? nowMs;
  return {
    id: id.replace(/^[\w-]+:\/\//, ""),
    pod: { uid: uidOf(pod), namespace: pod.metadata?.namespace ?? "", name: pod.metadata?.name ?? "" },
    sandboxId: "",
    name: status.name,
    attempt,
    image: status.image,
    imageId: status.imageID,
    createdAtMs: startedAtMs,
    state: {
      kind: "exited",
      startedAtMs,
      finishedAtMs,
      exitCode,
      reason,
      ...(message === undefined ? {} : { message }),
    },
    missing: true,
  };
}

export function newestByName(containers: readonly KnownContainer[]): Map<string, KnownContainer> {
  const newest = new Map<string, KnownContainer>();
  for (const record of containers) if (!newest.has(record.name)) newest.set(record.name, record);
  return newest;
}

export function running<Record extends ContainerRecord>(containers: readonly Record[]): readonly Record[] {
  return containers.filter(({ state }) => state.kind === "running");
}
