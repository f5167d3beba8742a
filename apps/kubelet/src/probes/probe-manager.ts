// The startup, liveness and readiness probes of one pod's running containers. Each probe has its own timer, and a changed
// outcome wakes the pod's worker. Liveness and readiness begin when the startup probe has passed.
import type { Container, Probe } from "@triarch/apimachinery";
import type { Clock, Timer, Timers } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { ProbeObservation } from "../metrics/pod-metrics.ts";
import type { DiskWatch } from "../model/disk-watch.ts";
import type { ProbeOutcome } from "../model/outcomes.ts";
import { runProbe, type CheckResult, type ProbeTarget } from "./probe-check.ts";

export type ProbeKind = "Startup" | "Liveness" | "Readiness";

export interface ProbedContainer extends ProbeTarget {
  readonly startedAtMs: number;
  /** What the status says about this container. A restarted kubelet continues from there. */
  readonly reported: { readonly started: boolean; readonly ready: boolean };
}

export interface ProbeManagerOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly check?: (probe: Probe, target: ProbeTarget, signal: AbortSignal) => ReturnType<typeof runProbe>;
  readonly disks?: Pick<DiskWatch, "hasStalledSince"> | undefined;
  /** Whether the pod was paused at any moment since this monotonic time. */
  readonly hasPausedSince?: (sinceMs: number) => boolean;
  /** Whether a restore is stopping the pod's containers. Only readiness counts then, as in a terminating pod. */
  readonly isWithdrawn?: () => boolean;
  /** An outcome changed. */
  readonly changed: () => void;
  /** For the Unhealthy event. */
  readonly failed: (container: Container, message: string) => void;
  /** For the ProbeWarning event. */
  readonly warned?: (container: Container, message: string) => void;
  /** For /metrics/probes. */
  readonly probed?: (observation: ProbeObservation) => void;
}

/** Of consecutive failures or warnings, the first and every tenth are reported: a probe each second would flood the API. */
const failuresPerEvent = 10;
/** A probe that has failed during a pause is repeated after this time, and not counted. */
const afterPauseMs = 200;

interface ProbeRun {
  readonly kind: ProbeKind;
  readonly probe: Probe;
  timer?: Timer;
  successes: number;
  failures: number;
  /** Undefined until a threshold is reached. */
  passed: boolean | undefined;
}

interface ContainerProbes {
  readonly target: ProbedContainer;
  readonly runs: ReadonlyMap<ProbeKind, ProbeRun>;
  readonly stop: AbortController;
}

export class ProbeManager {
  readonly #platform: Platform;
  readonly #options: ProbeManagerOptions;
  readonly #containers = new Map<string, ContainerProbes>();
  #readinessOnly = false;

  constructor(platform: Platform, options: ProbeManagerOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  /** Probes exactly these containers. */
  sync(targets: readonly ProbedContainer[]): void {
    const wanted = new Set(targets.map(({ containerId }) => containerId));
    for (const [id, { stop, runs }] of this.#containers) {
      if (wanted.has(id)) continue;
      stop.abort();
      for (const run of runs.values()) run.timer?.cancel();
      this.#containers.delete(id);
    }
    for (const target of targets) if (!this.#containers.has(target.containerId)) this.#start(target);
  }

  /** A terminating pod keeps its readiness probes, for endpoints that are serving while they terminate. */
  keepReadinessOnly(): void {
    this.#readinessOnly = true;
  }

  outcome(containerId: string): ProbeOutcome {
    const probes = this.#containers.get(containerId);
    if (probes === undefined) return { started: false, ready: false };
    const { runs, target } = probes;
    const passed = (kind: ProbeKind): boolean => !runs.has(kind) || runs.get(kind)?.passed === true;
    const outcome = { started: passed("Startup"), ready: passed("Startup") && passed("Readiness") };
    const failed = [runs.get("Startup"), runs.get("Liveness")].find((run) => run?.passed === false);
    if (failed === undefined) return outcome;
    return {
      ...outcome,
      failed: `Container ${target.container.name} failed ${failed.kind.toLowerCase()} probe, will be restarted`,
      graceSeconds: failed.probe.terminationGracePeriodSeconds,
    };
  }

  close(): void {
    this.sync([]);
  }

  #start(target: ProbedContainer): void {
    const { container, reported } = target;
    const runs = new Map<ProbeKind, ProbeRun>();
    const add = (kind: ProbeKind, probe: Probe | undefined, passed: boolean): void => {
      if (probe !== undefined) runs.set(kind, { kind, probe, successes: 0, failures: 0, passed: passed || undefined });
    };
    add("Startup", reported.started ? undefined : container.startupProbe, false);
    add("Liveness", container.livenessProbe, false);
    add("Readiness", container.readinessProbe, reported.ready);
    const probes = { target, runs, stop: new AbortController() };
    this.#containers.set(target.containerId, probes);
    this.#begin(probes, runs.has("Startup") ? ["Startup"] : ["Liveness", "Readiness"]);
  }

  /** The initial delay counts from the container's start. */
  #begin(probes: ContainerProbes, kinds: readonly ProbeKind[]): void {
    const ageMs = this.#options.clock.nowMs() - probes.target.startedAtMs;
    for (const run of kinds.flatMap((kind) => probes.runs.get(kind) ?? [])) {
      this.#schedule(probes, run, (run.probe.initialDelaySeconds ?? 0) * 1000 - ageMs);
    }
  }

  #schedule(probes: ContainerProbes, run: ProbeRun, delayMs: number): void {
    const boundedMs = Math.min(Math.max(0, delayMs), 2 ** 31 - 1);
    run.timer = this.#options.timers.after(boundedMs, () => void this.#probe(probes, run));
  }

  async #probe(probes: ContainerProbes, run: ProbeRun): Promise<void> {
    if (this.#readinessOnly && run.kind !== "Readiness") return;
    const {
      clock,
      check = (probe, target, signal) => runProbe(this.#platform, probe, target, signal),
      changed,
      failed,
      probed,
    } = this.#options;
    const { target, stop } = probes;
    const startedMs = clock.monotonicMs();
    const nextAtMs = startedMs + (run.probe.periodSeconds || 10) * 1000;
    const isMoot = (): boolean => run.kind !== "Readiness" && this.#options.isWithdrawn?.() === true;
    const checked = isMoot() ? undefined : await check(run.probe, target, stop.signal);
    if (checked === undefined || (isMoot() && !stop.signal.aborted))
      return this.#schedule(probes, run, nextAtMs - clock.monotonicMs());
    if (!checked.ok && !stop.signal.aborted && this.#options.hasPausedSince?.(startedMs) === true)
      return this.#schedule(probes, run, afterPauseMs);
    const seconds = (clock.monotonicMs() - startedMs) / 1000;
    const result = stop.signal.aborted ? checked : await this.#unlessStalled(run, checked, startedMs);
    if (stop.signal.aborted) return;
    probed?.({ container: target.container.name, kind: run.kind, result: resultLabel(result), seconds });
    const before = run.passed;
    if (!result.ok && result.inconclusive === true) {
      failed(target.container, `${run.kind} probe errored: ${result.failure}`);
    } else {
      count(run, result);
      const isReported = run.failures === 1 || run.failures % failuresPerEvent === 0;
      if (!result.ok && isReported) failed(target.container, `${run.kind} probe failed: ${result.failure}`);
    }
    if (result.ok && result.warning !== undefined && run.successes % failuresPerEvent === 1) {
      this.#options.warned?.(target.container, `${run.kind} probe warning: ${result.warning}`);
    }
    if (run.passed !== before) changed();
    if (run.kind === "Startup" && run.passed === true) this.#begin(probes, ["Liveness", "Readiness"]);
    else if (run.kind === "Readiness" || run.passed !== false) {
      this.#schedule(probes, run, nextAtMs - clock.monotonicMs());
    }
  }

  /**
   * While the node's disk stalls, the runtime starts no command, and a container blocks when it writes to its log. A restart
   * would not help. Startup probes fail routinely, so the disk is checked only for their last failure.
   */
  async #unlessStalled(run: ProbeRun, result: CheckResult, startedMs: number): Promise<CheckResult> {
    const isDecisive =
      run.kind === "Liveness" || (run.kind === "Startup" && run.failures + 1 >= failureThresholdOf(run));
    if (result.ok || result.inconclusive === true || !isDecisive) return result;
    if ((await this.#options.disks?.hasStalledSince(startedMs)) !== true) return result;
    run.failures = 0;
    return {
      ok: false,
      inconclusive: true,
      failure: `${result.failure}; not counted, because the node's disk stalled`,
    };
  }
}

function failureThresholdOf({ probe }: ProbeRun): number {
  return probe.failureThreshold || 3;
}

function resultLabel(result: CheckResult): ProbeObservation["result"] {
  if (result.ok) return "successful";
  return result.inconclusive === true ? "unknown" : "failed";
}

function count(run: ProbeRun, result: CheckResult): void {
  run.successes = result.ok ? run.successes + 1 : 0;
  run.failures = result.ok ? 0 : run.failures + 1;
  if (run.successes >= (run.probe.successThreshold || 1)) run.passed = true;
  if (run.failures >= failureThresholdOf(run)) run.passed = false;
}
