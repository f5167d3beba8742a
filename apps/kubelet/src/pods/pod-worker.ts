// One pod's life on the node.
//
//   admitting -> running -> terminating -> terminated -> removed
//        \________________/^
//
// A sync observes the pod, reports its status and, if no operation is in flight, begins the next one. Operations (pulls,
// starts, hooks, grace periods) run beside the syncs, so the status stays current, and leaving a state cancels them.
import { parseTime, type Pod, type PodStatus } from "@triarch/apimachinery";
import type { PodRecord } from "@triarch/cri";
import { ProbeManager, type ProbedContainer } from "../probes/probe-manager.ts";
import type { PodMetrics } from "../metrics/pod-metrics.ts";
import type { Waiting } from "../model/outcomes.ts";
import { checkpointWriter, type Checkpoint } from "./checkpoint.ts";
import {
  containerNamed,
  graceSecondsOf,
  isStatic,
  isTerminal,
  statusNamed,
  uidOf,
  type PodFailure,
} from "../model/pod-containers.ts";
import { FenceEvents } from "./fence-events.ts";
import { fenceStopMessage } from "./fence-stop.ts";
import { localStatus } from "./local-status.ts";
import { eventsOf, type PodContext } from "./pod-context.ts";
import { fencePollMs } from "./pod-fence.ts";
import { newestByName, running } from "./pod-history.ts";
import { planPod, type PodAction } from "./pod-plan.ts";
import { PodResources } from "./pod-resources.ts";
import { PodRunner, type PodView } from "./pod-runner.ts";
import { podIpsOf, podStatus } from "./pod-status.ts";
import { beforeResize } from "../containers/resize.ts";
import { SerialTask } from "../model/serial-task.ts";
import { VolumeRefresher } from "./volume-refresher.ts";

/** The delay after the runtime has failed. */
const retryMs = 2_000;
/** Without any change, a running pod is synced this often. */
const resyncMs = 60_000;
/** The holder wakes a pod when it may start. This only times the event of one that waits. */
const holdPollMs = 5_000;
const deferredResizeRetryMs = 5_000;

type State =
  | { readonly kind: "admitting" | "running" }
  | { readonly kind: "terminating"; readonly failure: PodFailure | undefined; readonly deadlineMs: number }
  | { readonly kind: "terminated"; readonly failure: PodFailure | undefined }
  | { readonly kind: "removed" };

export class PodWorker {
  readonly #context: PodContext;
  readonly #resources: PodResources;
  readonly #runner: PodRunner;
  readonly #probes: ProbeManager;
  readonly #refresher: VolumeRefresher;
  readonly #fenceEvents: FenceEvents;
  readonly #syncs: SerialTask;
  readonly #saveCheckpoint: ((checkpoint: Checkpoint) => Promise<void>) | undefined;
  readonly #onRemoved: () => void;
  readonly #onChanged: (() => void) | undefined;
  readonly #metrics: PodMetrics | undefined;
  #state: State = { kind: "admitting" };
  #pod: Pod;
  /** The status that was computed last. It is ahead of the API's. */
  #status: PodStatus | undefined;
  /** The pod no longer exists in the API, or its manifest is gone. */
  #isGone = false;
  /** Undefined when the runtime must be read again. */
  #record: Promise<PodRecord | undefined> | undefined;
  #operation: { readonly abort: AbortController; readonly done: Promise<void> } | undefined;
  /** No operation begins before this monotonic time. */
  #heldUntilMs = 0;
  #closed = false;

  constructor(
    context: PodContext,
    pod: Pod,
    options: { checkpoint?: Checkpoint | undefined; onRemoved: () => void; onChanged?: () => void },
  ) {
    const { clock, timers, directories } = context;
    this.#context = context;
    this.#pod = pod;
    this.#status = options.checkpoint?.pod.status;
    this.#onRemoved = options.onRemoved;
    this.#onChanged = options.onChanged;
    this.#metrics = context.metrics?.forPod();
    this.#resources = new PodResources(context, options.checkpoint);
    this.#fenceEvents = new FenceEvents(context);
    this.#runner = new PodRunner(context, this.#resources);
    this.#saveCheckpoint = directories && checkpointWriter(context.platform, directories);
    this.#syncs = new SerialTask(timers, () => this.#sync().catch((error: unknown) => this.#failed(error)));
    this.#refresher = new VolumeRefresher(context, this.#resources.volumes, () => this.#retryNow());
    this.#probes = new ProbeManager(context.platform, {
      clock,
      timers,
      disks: context.disks,
      hasPausedSince: (sinceMs) => context.pauses.hasPausedSince(uidOf(this.#pod), sinceMs),
      isWithdrawn: () => this.#isWithdrawn(),
      changed: () => this.#syncs.request(),
      failed: ({ name }, message) => eventsOf(context, this.#pod, name)("Warning", "Unhealthy", message),
      warned: ({ name }, message) => eventsOf(context, this.#pod, name)("Warning", "ProbeWarning", message),
      probed: (observation) => this.#metrics?.probed(this.#pod, observation),
    });
    // A pod that an earlier kubelet admitted keeps its place ahead of new ones.
    if (this.pod.status?.containerStatuses !== undefined && !isTerminal(this.pod.status)) {
      context.admission.reserve(beforeResize(this.pod) ?? this.pod);
      this.#state = { kind: "running" };
    }
    this.update(pod);
  }

  /** The newest spec with the newest status. Conditions come from the API, where others write them too. */
  get pod(): Pod {
    const pod = this.#context.reporter.newest(this.#pod);
    if (this.#status === undefined) return pod;
    const { conditions = this.#status.conditions ?? [], phase } = pod.status ?? {};
    const final = phase !== undefined && isTerminal(pod.status) ? { phase } : {};
    return { ...pod, status: { ...pod.status, ...this.#status, conditions, ...final } };
  }

  /** Like `pod`, but the kubelet's own conditions do not wait for the API. */
  get localPod(): Pod {
    const { pod } = this;
    return { ...pod, status: localStatus(pod.status, this.#status) };
  }

  get state(): State["kind"] {
    return this.#state.kind;
  }

  get isGone(): boolean {
    return this.#isGone;
  }

  update(pod: Pod): void {
    const inputsOf = ({ spec, metadata }: Pod) => JSON.stringify([spec, metadata?.labels, metadata?.annotations]);
    if (inputsOf(pod) !== inputsOf(this.#pod)) this.#retryNow();
    this.#pod = pod;
    if (this.#state.kind !== "terminated" && this.#state.kind !== "removed")
      this.#context.holder.follow(pod, () => this.#syncs.request());
    void this.#context.fence?.challenges.respond(pod);
    this.#fenceEvents.noteAnnotation(pod);
    if (pod.metadata?.deletionTimestamp !== undefined || isTerminal(this.pod.status)) this.terminate();
    this.#syncs.request();
  }

  /** The pod is gone: it terminates, and everything of it is removed. */
  remove(lastVersion: Pod = this.#pod): void {
    this.#isGone = true;
    this.#context.admission.release(uidOf(lastVersion));
    this.update(lastVersion);
    this.terminate();
  }

  /** Something of this pod has changed in the runtime. */
  runtimeChanged(): void {
    this.#record = undefined;
    this.#syncs.request();
  }

  async repairCgroup(): Promise<void> {
    if (await this.#runner.repairCgroup(this.#pod)) this.#syncs.request();
  }

  /** See `VolumeRefresher.repair`. */
  repairVolumes(mounts: string | undefined): void {
    this.#refresher.repair(mounts);
  }

  /** Whether no container runs, and none is being started. It holds while one of its claims is withdrawn. */
  async isStopped(): Promise<boolean> {
    if (this.#operation !== undefined) return false;
    const record = await this.#context.runtime.getPod(uidOf(this.#pod));
    return this.#operation === undefined && running(record?.containers ?? []).length === 0;
  }

  /** After the claim was withdrawn. Its containers start without a back-off. */
  returnClaim(claim: string): void {
    this.#resources.volumes?.forgetClaim(claim);
    this.#runner.waits.forgetCrashes(this.#pod);
    this.#retryNow();
  }

  /** Begins termination, or shortens its grace period. */
  terminate(failure?: PodFailure, graceSeconds = graceSecondsOf(this.#pod)): void {
    const state = this.#state;
    const deadlineMs = this.#context.clock.monotonicMs() + Math.max(1, graceSeconds) * 1000;
    if (state.kind === "terminated" || state.kind === "removed") return;
    if (state.kind === "terminating" && state.deadlineMs <= deadlineMs) return;
    const earlier = state.kind === "terminating" ? state.failure : reportedFailure(this.pod);
    if (failure !== undefined) eventsOf(this.#context, this.#pod)("Warning", failure.reason, failure.message);
    this.#state = { kind: "terminating", failure: earlier ?? failure, deadlineMs };
    this.#context.holder.noteEnding(uidOf(this.#pod));
    this.#probes.keepReadinessOnly();
    this.#operation?.abort.abort();
    this.#syncs.request();
  }

  /** Cancels the current operation and leaves the containers running. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#operation?.abort.abort();
    await Promise.all([this.#syncs.close(), this.#refresher.close(), this.#operation?.done]);
    this.#probes.close();
    this.#metrics?.close();
  }

  /** @returns the delay until the next sync */
  async #sync(): Promise<number | undefined> {
    // An operation that ends during the observation makes it outdated. Its end causes another sync.
    const operation = this.#operation;
    this.#record ??= this.#readRecord();
    const record = await this.#record;
    if (this.#state.kind === "admitting") await this.#admit(record);
    const { pod, resizePending } = this.#allocate();
    const view = await this.#runner.view(pod, record);
    const state = this.#state;
    if (this.#operation !== operation || this.#closed || state.kind === "removed") return undefined;
    if (state.kind === "terminated" && this.#isGone) {
      return this.#begin(async (signal) => {
        await this.#runner.removeAll(view, signal);
        this.#state = { kind: "removed" };
      });
    }
    await this.#report(view, resizePending);
    // The report was asynchronous too, so the view may have become outdated again.
    if (this.#operation !== operation || this.#state !== state) return undefined;
    if (state.kind === "terminated") return undefined;
    if (state.kind === "terminating") {
      return this.#begin(async (signal) => {
        await this.#refresher.close();
        await this.#runner.terminate(view, state.deadlineMs, signal);
        this.#state = { kind: "terminated", failure: state.failure };
        this.#context.holder.forget(uidOf(this.#pod));
      });
    }
    return Math.min(this.#run(view), resizePending?.reason === "Deferred" ? deferredResizeRetryMs : resyncMs);
  }

  async #readRecord(): Promise<PodRecord | undefined> {
    const { runtime, health } = this.#context;
    health.waiting("podStates", "the container runtime has not reported the state of any pod");
    const record = await runtime.getPod(uidOf(this.#pod));
    health.progressed("podStates");
    return record;
  }

  async #admit(record: PodRecord | undefined): Promise<void> {
    const { admission } = this.#context;
    let failure: PodFailure | undefined;
    if (record === undefined) {
      failure = await admission.admit(this.pod);
    } else {
      // The pod already exists in the runtime, so an earlier kubelet admitted it.
      admission.reserve(this.pod);
    }
    if (this.#state.kind !== "admitting") {
      // Termination began while admission was pending.
      admission.release(uidOf(this.#pod));
    } else if (failure === undefined) {
      this.#state = { kind: "running" };
    } else {
      this.terminate(failure);
    }
  }

  /** The pod with the resources that the node grants it: those of its spec, unless a resize does not fit. */
  #allocate(): { readonly pod: Pod; readonly resizePending?: Waiting | undefined } {
    const { pod } = this;
    const previous = beforeResize(pod);
    if (previous === undefined) {
      if (this.#state.kind === "running" && !isTerminal(pod.status)) this.#context.admission.reserve(pod);
      return { pod };
    }
    if (this.#state.kind !== "running") return { pod: previous };
    const resizePending = this.#context.admission.resize(pod);
    return { pod: resizePending === undefined ? pod : previous, resizePending };
  }

  /** Plans a running pod. @returns the delay until the plan can change by itself */
  #run(view: PodView): number {
    const { clock, isSynced, fence, holder } = this.#context;
    const { pod } = view;
    const { waits } = this.#runner;
    this.#refresher.update(pod);
    const probe = (id: string) => this.#probes.outcome(id);
    const isWithdrawn = this.#isWithdrawn();
    const plan = planPod(pod, { ...view, probe, isWithdrawn, waitUntilMs: (name) => waits.untilMs(name) });
    const deadlineMs = startedAtMs(this.pod, clock.nowMs()) + (pod.spec?.activeDeadlineSeconds ?? Infinity) * 1000;
    // Without word from the API the pod may have moved to another node, so it gets no new sandbox.
    const mayCreate = isSynced() || isStatic(pod);
    const starts = ({ kind }: PodAction): boolean => kind === "createSandbox" || kind === "startContainer";
    const wantsStart = plan.actions.some(starts);
    const fenced = fence?.obstacleTo(pod);
    holder.observe(view, { isFenced: fenced !== undefined, wantsStart });
    const obstacle = fenced ?? (wantsStart ? holder.obstacleTo(pod) : undefined);
    const isHeld = (action: PodAction): boolean => obstacle !== undefined && starts(action);
    const actions = plan.actions.filter((action) => (action.kind !== "createSandbox" || mayCreate) && !isHeld(action));
    this.#fenceEvents.noteHold(pod, wantsStart ? obstacle : undefined, fenced === undefined ? "NotFenced" : "Fenced");
    let heldMs = obstacle === undefined ? undefined : fenced === undefined ? holdPollMs : fencePollMs;
    if (actions.some(({ kind }) => kind === "tearDown")) this.terminate();
    else if (this.#runner.rejection !== undefined) this.terminate(this.#runner.rejection);
    else if (clock.nowMs() >= deadlineMs) this.terminate(deadlineExceeded);
    else if (actions.length > 0)
      heldMs = this.#begin((signal) => this.#runner.perform(view, actions, signal)) ?? heldMs;
    const wakeAtMs = Math.min(plan.wakeAtMs ?? Infinity, deadlineMs);
    const untilWakeMs = wakeAtMs - clock.nowMs();
    return Math.max(0, Math.min(heldMs ?? Infinity, untilWakeMs));
  }

  /** Begins an operation unless one is in flight. @returns the delay if it must wait after a failure */
  #begin(work: (signal: AbortSignal) => Promise<void>): number | undefined {
    const { clock } = this.#context;
    if (this.#operation !== undefined || this.#closed) return undefined;
    const heldMs = this.#heldUntilMs - clock.monotonicMs();
    if (heldMs > 0) return heldMs;
    const abort = new AbortController();
    const finished = this.#metrics?.operationStarted(this.#state.kind !== "running");
    const done = work(abort.signal)
      .catch((error: unknown) => {
        if (!abort.signal.aborted) this.#heldUntilMs = clock.monotonicMs() + this.#failed(error);
      })
      .finally(() => {
        finished?.();
        this.#operation = undefined;
        if (this.#state.kind !== "removed") return this.runtimeChanged();
        this.#context.reporter.forget(uidOf(this.#pod));
        void this.close();
        this.#onRemoved();
      });
    this.#operation = { abort, done };
    return undefined;
  }

  async #report(view: PodView, resizePending: Waiting | undefined): Promise<void> {
    const { runtime, clock, node, reporter, admission } = this.#context;
    const { pod, containers, sandboxes, podResizeDue } = view;
    const { waits, resizeError } = this.#runner;
    const state = this.#state;
    const { recursiveReadOnly } = await runtime.features();
    // A container that a restore has stopped has not crashed.
    if (state.kind === "running" && !this.#isWithdrawn()) {
      waits.noteExits(pod, containers, (name, text) => eventsOf(this.#context, pod, name)("Warning", "BackOff", text));
    }
    this.#probes.sync(probeTargets(this.#context, view));
    // A pod that was rejected before it started has only its final status.
    if (state.kind === "terminating" && pod.status?.containerStatuses === undefined) return;
    const status = podStatus({
      pod,
      containers,
      sandbox: sandboxes[0],
      probe: (id) => this.#probes.outcome(id),
      waiting: waits.reasons,
      scheme: runtime.scheme,
      recursiveReadOnly,
      devices: this.#resources.devices(pod),
      hostIp: node.hostIp,
      startedAtMs: startedAtMs(pod, clock.nowMs()),
      nowMs: clock.nowMs(),
      terminated: state.kind === "terminated",
      failed: "failure" in state ? state.failure : undefined,
      isFenceStopped: this.#context.fence?.hasKilled(uidOf(pod), [...newestByName(containers).values()], () =>
        eventsOf(this.#context, pod)("Warning", "Fenced", fenceStopMessage),
      ),
      resizePending,
      resizeError,
      podResizeDue,
    });
    this.#metrics?.observe(pod, status, containers);
    this.#status = status;
    this.#onChanged?.();
    // Released first: the scheduler reuses the capacity as soon as it sees the final status.
    if (isTerminal(status)) admission.release(uidOf(pod));
    await this.#saveCheckpoint?.(this.#resources.checkpoint(this.pod));
    const isDeleted = state.kind === "terminated" && pod.metadata?.deletionTimestamp !== undefined;
    if (!this.#isGone) reporter.report(this.#pod, status, isDeleted);
  }

  #isWithdrawn(): boolean {
    return this.#resources.volumes?.isWithdrawn() === true;
  }

  #retryNow(): void {
    this.#runner.waits.retryNow();
    this.#syncs.request();
  }

  /** @returns the delay before the next attempt */
  #failed(error: unknown): number {
    const { namespace, name } = this.#pod.metadata ?? {};
    this.#context.logger.warn({ pod: `${namespace}/${name}`, error: String(error) }, "pod sync failed");
    this.#record = undefined;
    return retryMs;
  }
}

const deadlineExceeded: PodFailure = {
  reason: "DeadlineExceeded",
  message: "Pod was active on the node longer than the specified deadline",
};

function startedAtMs(pod: Pod, nowMs: number): number {
  return parseTime(pod.status?.startTime ?? "") ?? nowMs;
}

function probeTargets({ runtime, node }: PodContext, { pod, sandboxes, containers }: PodView): ProbedContainer[] {
  const [podIp = ""] = podIpsOf(pod, sandboxes[0], node.hostIp);
  return containers.flatMap(({ id, name, state }) => {
    const container = containerNamed(pod, name)?.container;
    if (state.kind !== "running" || container === undefined) return [];
    const status = statusNamed(pod, name);
    const { started = false, ready = false } = status?.containerID === `${runtime.scheme}://${id}` ? status : {};
    return [
      { container, containerId: id, podIp, runtime, startedAtMs: state.startedAtMs, reported: { started, ready } },
    ];
  });
}

/** The failure that the pod's status already reports, if any. */
function reportedFailure({ status }: Pod): PodFailure | undefined {
  if (status?.phase !== "Failed" || !status.reason) return undefined;
  return { reason: status.reason, message: status.message ?? "" };
}
