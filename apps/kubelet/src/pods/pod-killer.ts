// Stops containers: preStop hook, SIGTERM, the grace period, SIGKILL.
import type { Pod } from "@triarch/apimachinery";
import type { ContainerRecord } from "@triarch/cri";
import { runHook } from "../probes/probe-check.ts";
import { allContainers, containerNamed } from "../model/pod-containers.ts";
import { eventsOf, type PodContext } from "./pod-context.ts";
import { running } from "./pod-history.ts";

/** What a container gets after its hook has used up the grace period. */
const graceAfterHookSeconds = 2;

export interface StopRequest {
  readonly pod: Pod;
  readonly podIp: string;
  /** The end of the grace period, in monotonic milliseconds. */
  readonly deadlineMs: number;
  /** The ids of containers whose preStop hook has begun. A repeated stop does not run it again. */
  readonly hooked: Set<string>;
  readonly signal: AbortSignal;
}

/** Stops the main containers, then the sidecars in reverse order, then removes the sandbox. Idempotent. */
export async function killPod(context: PodContext, uid: string, request: StopRequest): Promise<void> {
  const record = await context.runtime.getPod(uid);
  const alive = running(record?.containers ?? []);
  const sidecars = allContainers(request.pod)
    .filter(({ role }) => role === "sidecar")
    .flatMap(({ container }) => alive.filter(({ name }) => name === container.name));
  const others = alive.filter((container) => !sidecars.includes(container));
  // Every hook begins at once; only SIGTERM waits for the containers that depend on a sidecar.
  let previous: Promise<unknown> = Promise.all(others.map((container) => stopContainer(context, request, container)));
  for (const sidecar of sidecars.toReversed()) {
    previous = stopContainer(context, request, sidecar, { after: previous });
  }
  await previous;
  for (const sandbox of record?.sandboxes ?? []) await context.runtime.removeSandbox(sandbox.id);
}

/** When the signal aborts this stops waiting. The runtime still finishes a stop that has begun. */
export async function stopContainer(
  context: PodContext,
  request: StopRequest,
  record: ContainerRecord,
  { reason = `Stopping container ${record.name}`, after }: { reason?: string; after?: Promise<unknown> } = {},
): Promise<void> {
  const { runtime, clock } = context;
  const { pod, deadlineMs, signal } = request;
  const container = containerNamed(pod, record.name)?.container;
  if (container !== undefined) eventsOf(context, pod, record.name)("Normal", "Killing", reason);
  await Promise.all([preStop(context, request, record), after]);
  signal.throwIfAborted();
  const leftSeconds = Math.ceil((deadlineMs - clock.monotonicMs()) / 1000);
  const graceSeconds = Math.max(container?.lifecycle?.preStop === undefined ? 0 : graceAfterHookSeconds, leftSeconds);
  await untilAborted(runtime.stopContainer(record.id, graceSeconds), signal);
}

async function preStop(context: PodContext, request: StopRequest, { id, name }: ContainerRecord): Promise<void> {
  const { pod, podIp, hooked, signal } = request;
  const container = containerNamed(pod, name)?.container;
  const hook = container?.lifecycle?.preStop;
  const timeoutMs = request.deadlineMs - context.clock.monotonicMs();
  if (container === undefined || hook === undefined || timeoutMs <= 0 || hooked.has(id)) return;
  hooked.add(id);
  const result = await runHook(
    context.platform,
    hook,
    { container, containerId: id, podIp, runtime: context.runtime },
    signal,
    timeoutMs,
  );
  if (result.ok || signal.aborted) return;
  eventsOf(context, pod, name)("Warning", "FailedPreStopHook", `PreStopHook failed: ${result.failure}`);
}

async function untilAborted(work: Promise<void>, signal: AbortSignal): Promise<void> {
  const aborted = Promise.withResolvers<never>();
  const onAbort = (): void => aborted.reject(signal.reason);
  signal.addEventListener("abort", onAbort, { once: true });
  await Promise.race([work, aborted.promise]).finally(() => signal.removeEventListener("abort", onAbort));
}
