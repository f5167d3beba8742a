// The state of a pod and of its containers, with the reasons. Pure.
import type { ContainerState, ContainerStatus, Pod } from "@triarch/apimachinery";
import type { ContainerRow, PodRow } from "@triarch/console-model";

const messageLengthMax = 1_000;
/** Every pod passes through these. */
const startingReasons = ["ContainerCreating", "PodInitializing"];

export function podStatusOf({ metadata, status = {} }: Pod): Pick<PodRow, "status" | "tone"> {
  const { phase = "Pending", conditions = [], initContainerStatuses = [], containerStatuses = [] } = status;
  if (metadata?.deletionTimestamp !== undefined) return { status: "Terminating", tone: "neutral" };
  if (phase === "Succeeded") return { status: "Completed", tone: "neutral" };
  if (phase === "Failed") return { status: status.reason ?? phase, tone: "bad" };
  const waiting = [...initContainerStatuses, ...containerStatuses].flatMap(({ state }) => state?.waiting?.reason ?? []);
  const failure = waiting.find((reason) => !startingReasons.includes(reason));
  if (failure !== undefined) return { status: failure, tone: "bad" };
  const conditionOf = (wanted: string) => conditions.find(({ type }) => type === wanted);
  if (conditionOf("Ready")?.status === "True") return { status: phase, tone: "good" };
  if (phase === "Running") return { status: "NotReady", tone: "warning" };
  return { status: waiting[0] ?? conditionOf("PodScheduled")?.reason ?? phase, tone: "warning" };
}

export function podMessageOf({ status }: Pod): string {
  const unscheduled = status?.conditions?.find(({ type, status }) => type === "PodScheduled" && status === "False");
  return (status?.message ?? unscheduled?.message ?? "").slice(0, messageLengthMax);
}

export function containerRowsOf({ spec, status }: Pod): readonly ContainerRow[] {
  const statuses = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  const rowOf = (name: string, isInit: boolean): ContainerRow => {
    const own = statuses.find((candidate) => candidate.name === name);
    const lastExit = exitText(own?.lastState);
    const details = [
      own?.state?.waiting?.message,
      exitText(own?.state),
      lastExit && `the last run ended with ${lastExit}`,
    ];
    const message = details.filter(Boolean).join("; ").slice(0, messageLengthMax);
    return { name, isInit, ...containerStateOf(own), message, restarts: own?.restartCount ?? 0 };
  };
  return [
    ...(spec?.initContainers ?? []).map(({ name }) => rowOf(name, true)),
    ...(spec?.containers ?? []).map(({ name }) => rowOf(name, false)),
  ];
}

function containerStateOf(status: ContainerStatus | undefined): Pick<ContainerRow, "state" | "tone"> {
  const { running, terminated, waiting } = status?.state ?? {};
  if (running !== undefined) return { state: "Running", tone: status?.ready === true ? "good" : "warning" };
  if (terminated !== undefined)
    return { state: terminated.reason ?? "Terminated", tone: terminated.exitCode === 0 ? "neutral" : "bad" };
  const reason = waiting?.reason;
  if (reason === undefined) return { state: "Waiting", tone: "neutral" };
  return { state: reason, tone: startingReasons.includes(reason) ? "warning" : "bad" };
}

function exitText(state: ContainerState | undefined): string | undefined {
  if (state?.terminated === undefined) return undefined;
  const { exitCode, reason, message } = state.terminated;
  const cause = [reason, message].filter(Boolean).join(": ");
  return `exit code ${exitCode}${cause === "" ? "" : ` (${cause})`}`;
}
