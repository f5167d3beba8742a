// What to do for a pod: desired (its spec) minus observed (sandboxes, containers, probes, back-off). Pure and level-based:
// the same state gives the same actions, whatever happened before.
import type { Container, Pod } from "@triarch/apimachinery";
import type { ContainerRecord, Sandbox } from "@triarch/cri";
import type { ProbeOutcome } from "../model/outcomes.ts";
import { allContainers, restartsAfter, type PodContainer } from "../model/pod-containers.ts";
import { newestByName, running, type KnownContainer } from "./pod-history.ts";
import { resizeStep } from "../containers/resize.ts";

export type PodAction =
  | { readonly kind: "removeSandbox"; readonly id: string }
  | { readonly kind: "createSandbox"; readonly attempt: number }
  | ({ readonly kind: "startContainer"; readonly attempt: number } & PodContainer)
  | { readonly kind: "resizeContainer"; readonly container: Container; readonly id: string }
  | { readonly kind: "resizePod" }
  | {
      readonly kind: "stopContainer";
      readonly record: ContainerRecord;
      readonly reason: string;
      /** It starts again, even if its exit code and restart policy say otherwise. */
      readonly replace?: boolean;
      readonly graceSeconds?: number | undefined;
    }
  | { readonly kind: "removeContainer"; readonly id: string }
  /** Nothing will run again: the pod terminates. Exited containers stay for logs and status. */
  | { readonly kind: "tearDown" };

export interface PodPlan {
  readonly actions: readonly PodAction[];
  /** When back-off ends, wall clock milliseconds. */
  readonly wakeAtMs?: number;
}

export interface ObservedPod {
  /** Newest first. */
  readonly sandboxes: readonly Sandbox[];
  /** Newest first. */
  readonly containers: readonly KnownContainer[];
  /** The pod's cgroup does not have the limits that it should have now. */
  readonly podResizeDue?: boolean;
  /** A restore is replacing the files of one of its volumes. */
  readonly isWithdrawn?: boolean | undefined;
  probe(containerId: string): ProbeOutcome;
  /** When this container, or the sandbox, may be started or resized again; undefined if it may be now. */
  waitUntilMs(name: string): number | undefined;
}

/** The sandbox's name in `waitUntilMs`. It is not a valid container name. */
export const sandboxName = "POD";

/** Exited containers that are kept for each name beside the newest, for `logs --previous`. */
const keptPrevious = 1;

interface Planning {
  readonly pod: Pod;
  readonly observed: ObservedPod;
  readonly newest: ReadonlyMap<string, KnownContainer>;
  readonly actions: PodAction[];
  wakeAtMs?: number;
}

export function planPod(pod: Pod, observed: ObservedPod): PodPlan {
  const [sandbox, ...outdated] = observed.sandboxes;
  const newest = newestByName(observed.containers);
  if (isFinished(pod, newest, sandbox)) return { actions: [{ kind: "tearDown" }] };
  if (observed.isWithdrawn === true) return { actions: withdrawal(pod, observed) };
  const planning: Planning = { pod, observed, newest, actions: [] };
  planning.actions.push(...outdated.map(({ id }): PodAction => ({ kind: "removeSandbox", id })));
  planning.actions.push(...surplusContainers(observed.containers));
  if (sandbox?.ready === true) planContainers(planning, sandbox);
  else planSandbox(planning, sandbox);
  const { actions, wakeAtMs } = planning;
  return { actions, ...(wakeAtMs === undefined ? {} : { wakeAtMs }) };
}

/** Whether the container has exited and stays that way. */
export function hasEnded(pod: Pod, entry: PodContainer, record: KnownContainer | undefined): boolean {
  if (record?.state.kind !== "exited") return false;
  return record.replacing !== true && !restartsAfter(pod, entry, record.state.exitCode);
}

function isFinished(pod: Pod, newest: ReadonlyMap<string, KnownContainer>, sandbox: Sandbox | undefined): boolean {
  const { init = [], main = [] } = Object.groupBy(allContainers(pod), ({ role }) => role);
  const ended = (entry: PodContainer): boolean => hasEnded(pod, entry, newest.get(entry.container.name));
  const failed = ({ container }: PodContainer): boolean => {
    const state = newest.get(container.name)?.state;
    return state?.kind === "exited" && state.exitCode !== 0;
  };
  if (main.every(ended) || init.some((entry) => ended(entry) && failed(entry))) return true;
  // A new sandbox would repeat containers that must run only once.
  const runsOnce = pod.spec?.restartPolicy === "Never" && main.every((entry) => !restartsAfter(pod, entry, 137));
  return runsOnce && sandbox?.ready !== true && [...newest.values()].some(({ state }) => state.kind !== "created");
}

/** Sidecars stop last. All but ephemeral containers start again afterwards, whatever the restart policy says. */
function withdrawal(pod: Pod, { containers }: ObservedPod): PodAction[] {
  const reason = "Stopping the container, because a restore replaces the files of its volume";
  return allContainers(pod)
    .toReversed()
    .flatMap(({ container, role }) =>
      running(containers)
        .filter(({ name }) => name === container.name)
        .map((record) => ({ kind: "stopContainer", record, reason, replace: role !== "ephemeral" })),
    );
}

/** Containers cannot outlive the owner of their network namespace. */
function planSandbox(planning: Planning, sandbox: Sandbox | undefined): void {
  const { actions, observed } = planning;
  for (const record of running(observed.containers)) {
    actions.push({ kind: "stopContainer", record, reason: "Pod sandbox changed, it will be killed and re-created." });
  }
  if (sandbox !== undefined) actions.push({ kind: "removeSandbox", id: sandbox.id });
  if (isDue(planning, sandboxName)) actions.push({ kind: "createSandbox", attempt: (sandbox?.attempt ?? -1) + 1 });
}

function planContainers(planning: Planning, sandbox: Sandbox): void {
  const { pod, newest, observed } = planning;
  const superseded = running(observed.containers).filter((record) => record.superseded === true);
  for (const record of superseded) {
    planning.actions.push({ kind: "stopContainer", record, reason: "Restarting all containers", graceSeconds: 0 });
  }
  if (superseded.length > 0) return;
  if (observed.podResizeDue === true && isDue(planning, sandboxName)) planning.actions.push({ kind: "resizePod" });
  const entries = allContainers(pod);
  const inSandbox = ({ container }: PodContainer): boolean => newest.get(container.name)?.sandboxId === sandbox.id;
  const lastBegun = entries.findLastIndex((entry) => entry.role !== "ephemeral" && inSandbox(entry));
  let blocked = false;
  for (const [index, entry] of entries.entries()) {
    const record = newest.get(entry.container.name);
    if (record?.state.kind === "running") planRunning(planning, entry, record);
    const isPassed = index < lastBegun;
    if (entry.role === "init") {
      // Every new sandbox runs the init containers again.
      if (isPassed || (inSandbox(entry) && hasEnded(pod, entry, record))) continue;
      if (!blocked) planStart(planning, entry, record);
      blocked = true;
    } else if (entry.role === "sidecar") {
      if (!blocked) planStart(planning, entry, record);
      blocked ||= !isPassed && !(record?.state.kind === "running" && observed.probe(record.id).started);
    } else if ((!blocked || entry.role === "ephemeral") && !hasEnded(pod, entry, record)) {
      planStart(planning, entry, record);
    }
  }
}

function planStart(planning: Planning, entry: PodContainer, record: KnownContainer | undefined): void {
  if (record?.state.kind === "running" || !isDue(planning, entry.container.name)) return;
  // A container that was created and never started gives its number to the one that replaces it.
  const unused = record?.state.kind === "created" ? record : undefined;
  if (unused !== undefined) planning.actions.push({ kind: "removeContainer", id: unused.id });
  planning.actions.push({ kind: "startContainer", ...entry, attempt: unused?.attempt ?? (record?.attempt ?? -1) + 1 });
}

function planRunning(planning: Planning, entry: PodContainer, record: KnownContainer): void {
  const { pod, actions, observed } = planning;
  const { container, role } = entry;
  const { failed, graceSeconds } = observed.probe(record.id);
  const resize = resizeStep(container, record, pod);
  const replace = (change: string): unknown =>
    actions.push({ kind: "stopContainer", record, reason: `Container ${container.name} ${change}`, replace: true });
  if (role !== "init" && (container.image ?? record.image) !== record.image) {
    replace("definition changed, will be restarted");
  } else if (failed !== undefined) {
    // A container that exits with 0 on SIGTERM has still failed.
    actions.push({
      kind: "stopContainer",
      record,
      reason: failed,
      graceSeconds,
      replace: restartsAfter(pod, entry, 137),
    });
  } else if (resize === "restart") {
    replace("resize requires restart");
  } else if (resize === "update" && isDue(planning, container.name)) {
    actions.push({ kind: "resizeContainer", container, id: record.id });
  }
}

function isDue(planning: Planning, name: string): boolean {
  const untilMs = planning.observed.waitUntilMs(name);
  if (untilMs !== undefined) planning.wakeAtMs = Math.min(planning.wakeAtMs ?? Infinity, untilMs);
  return untilMs === undefined;
}

function surplusContainers(containers: readonly KnownContainer[]): PodAction[] {
  return [...Map.groupBy(containers, ({ name }) => name).values()]
    .flatMap((runs) => runs.slice(1 + keptPrevious))
    .filter(({ state, missing }) => state.kind !== "running" && missing !== true)
    .map(({ id }) => ({ kind: "removeContainer", id }));
}
