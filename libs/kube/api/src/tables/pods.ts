// The table of pods. STATUS shows the most specific state: the reason of a waiting or terminated container takes
// precedence over the phase, and a failing init container takes precedence over other containers.
import {
  type Container,
  type ContainerStatus,
  type JsonObject,
  parseTime,
  type Pod,
  typed,
} from "@triarch/apimachinery";
import { ageOf, ageText, holds, nameOf, orNone } from "./cells.ts";
import { ageDescription, nameDescription, type Printer } from "./columns.ts";

const unreadStatuses = {
  "*": { "*": true, name: false, ready: false, started: false, restartCount: false, state: false, lastState: false },
};

export const podTable: Printer = {
  columns: {
    Name: nameDescription,
    Ready: "Ready containers out of the total.",
    Status: "Aggregate status of the pod's containers.",
    Restarts: "Number of container restarts, and the time since the last one.",
    Age: ageDescription,
    IP: "Address of the pod.",
    Node: "Node the pod is bound to.",
    "Nominated Node": "Node on which other pods are being preempted for this pod.",
    "Readiness Gates": "Satisfied readiness gates out of the total.",
  },
  unread: {
    metadata: { annotations: true, managedFields: true },
    spec: {
      "*": true,
      nodeName: false,
      readinessGates: false,
      containers: { "*": true },
      initContainers: { "*": { "*": true, name: false, restartPolicy: false } },
    },
    status: { containerStatuses: unreadStatuses, initContainerStatuses: unreadStatuses },
  },
  cells: (object, nowMs) => {
    const pod = typed<Pod>(object);
    const { ready, total, reason, restarts, lastRestartMs } = podSummary(object);
    const since = restarts > 0 && lastRestartMs !== undefined ? ` (${ageText(nowMs - lastRestartMs)} ago)` : "";
    return [
      nameOf(object),
      `${ready}/${total}`,
      reason,
      `${restarts}${since}`,
      ageOf(object, nowMs),
      orNone(pod.status?.podIPs?.[0]?.ip ?? pod.status?.podIP),
      orNone(pod.spec?.nodeName),
      orNone(pod.status?.nominatedNodeName),
      gatesText(pod),
    ];
  },
  conditions: (object) => {
    const phase = typed<Pod>(object).status?.phase;
    if (phase !== "Succeeded" && phase !== "Failed") return [];
    const message = phase === "Succeeded" ? "The pod has completed successfully." : "The pod failed.";
    return [{ type: "Completed", status: "True", reason: phase, message }];
  },
};

export interface PodSummary {
  readonly ready: number;
  readonly total: number;
  /** The value of the STATUS column. */
  readonly reason: string;
  readonly restarts: number;
  readonly lastRestartMs: number | undefined;
}

export function podSummary(object: JsonObject): PodSummary {
  const { metadata, spec, status = {} } = typed<Pod>(object);
  const conditions = status.conditions ?? [];
  const isTrue = (type: string): boolean =>
    conditions.some((condition) => condition.type === type && condition.status === "True");
  const gated = conditions.some(
    (condition) => condition.type === "PodScheduled" && condition.reason === "SchedulingGated",
  );
  const phaseReason = gated ? "SchedulingGated" : orEmpty(status.reason) || orEmpty(status.phase);

  const sidecars = new Set((spec?.initContainers ?? []).filter(isSidecar).map(({ name }) => name));
  const init = initSummary(status.initContainerStatuses ?? [], sidecars, spec?.initContainers?.length ?? 0);
  const total = (spec?.containers ?? []).length + sidecars.size;
  let { ready, restarts, lastRestartMs } = init;
  let reason = init.reason ?? phaseReason;

  if (init.reason === undefined || isTrue("Initialized")) {
    const main = mainSummary(status.containerStatuses ?? []);
    ready += main.ready;
    restarts = init.sidecarRestarts + main.restarts;
    lastRestartMs = latest(init.lastSidecarRestartMs, main.lastRestartMs);
    reason = main.reason ?? reason;
    if (reason === "Completed") reason = unfinishedReason(main, isTrue("Ready")) ?? reason;
  }
  if (metadata?.deletionTimestamp !== undefined) {
    const terminal = status.phase === "Succeeded" || status.phase === "Failed";
    if (status.reason === "NodeLost") reason = "Unknown";
    else if (!terminal) reason = "Terminating";
  }
  return { ready, total, reason, restarts, lastRestartMs };
}

interface InitSummary {
  /** Undefined once the init containers have finished. */
  readonly reason: string | undefined;
  readonly ready: number;
  readonly restarts: number;
  readonly lastRestartMs: number | undefined;
  readonly sidecarRestarts: number;
  readonly lastSidecarRestartMs: number | undefined;
}

/** Goes through init containers in order, up to the first that is not done. */
function initSummary(statuses: readonly ContainerStatus[], sidecars: ReadonlySet<string>, count: number): InitSummary {
  let [ready, restarts, sidecarRestarts] = [0, 0, 0];
  let lastRestartMs: number | undefined;
  let lastSidecarRestartMs: number | undefined;
  let reason: string | undefined;
  for (const [i, status] of statuses.entries()) {
    const sidecar = sidecars.has(status.name);
    const restartMs = lastTermination(status);
    restarts += status.restartCount ?? 0;
    lastRestartMs = latest(lastRestartMs, restartMs);
    if (sidecar) {
      sidecarRestarts += status.restartCount ?? 0;
      lastSidecarRestartMs = latest(lastSidecarRestartMs, restartMs);
    }
    const { terminated, waiting } = status.state ?? {};
    if (terminated !== undefined && (terminated.exitCode ?? 0) === 0) continue;
    if (sidecar && status.started === true) {
      if (status.ready === true) ready++;
      continue;
    }
    if (terminated !== undefined) reason = `Init:${terminationText(terminated)}`;
    else if (orEmpty(waiting?.reason) !== "" && waiting?.reason !== "PodInitializing")
      reason = `Init:${waiting?.reason}`;
    else reason = `Init:${i}/${count}`;
    break;
  }
  return { reason, ready, restarts, lastRestartMs, sidecarRestarts, lastSidecarRestartMs };
}

interface MainSummary {
  readonly reason: string | undefined;
  readonly ready: number;
  readonly restarts: number;
  readonly lastRestartMs: number | undefined;
  readonly hasRunning: boolean;
  /** The reason of the first container that failed. */
  readonly failure: string | undefined;
}

/** Returns the status of a pod whose first container has completed while others may be running or have failed. */
function unfinishedReason({ hasRunning, failure }: MainSummary, isReady: boolean): string | undefined {
  if (hasRunning && isReady) return "Running";
  return failure ?? (hasRunning ? "NotReady" : undefined);
}

/** The reason comes from the first container that is waiting or terminated. */
function mainSummary(statuses: readonly ContainerStatus[]): MainSummary {
  let [ready, restarts, hasRunning] = [0, 0, false];
  let lastRestartMs: number | undefined;
  let reason: string | undefined;
  let failure: string | undefined;
  for (const status of statuses.toReversed()) {
    restarts += status.restartCount ?? 0;
    lastRestartMs = latest(lastRestartMs, lastTermination(status));
    const { waiting, terminated, running } = status.state ?? {};
    if (orEmpty(waiting?.reason) !== "") reason = waiting?.reason;
    else if (terminated !== undefined) {
      reason = terminationText(terminated);
      if ((terminated.exitCode ?? 0) !== 0) failure = reason;
    } else if (status.ready === true && running !== undefined) {
      hasRunning = true;
      ready++;
    }
  }
  return { reason, ready, restarts, lastRestartMs, hasRunning, failure };
}

interface Termination {
  readonly reason?: string;
  readonly signal?: number;
  readonly exitCode?: number;
}

function terminationText({ reason, signal, exitCode }: Termination): string {
  if (orEmpty(reason) !== "") return orEmpty(reason);
  return (signal ?? 0) !== 0 ? `Signal:${signal ?? 0}` : `ExitCode:${exitCode ?? 0}`;
}

function lastTermination(status: ContainerStatus): number | undefined {
  const finishedAt = status.lastState?.terminated?.finishedAt;
  return finishedAt === undefined ? undefined : parseTime(finishedAt);
}

function latest(left: number | undefined, right: number | undefined): number | undefined {
  if (left === undefined || right === undefined) return left ?? right;
  return Math.max(left, right);
}

function isSidecar({ restartPolicy }: Container): boolean {
  return restartPolicy === "Always";
}

function gatesText({ spec, status }: Pod): string {
  const gates = spec?.readinessGates ?? [];
  if (gates.length === 0) return "<none>";
  const open = gates.filter(({ conditionType }) => holds(status?.conditions, conditionType));
  return `${open.length}/${gates.length}`;
}

function orEmpty(text: string | undefined): string {
  return text ?? "";
}
