// Runs steps as the schedule allows, and prints each result when it is known.
import { count, summary, type Outcome } from "./outcome.ts";
import { nextJob } from "./schedule.ts";
import { processFor, runStep, type Step } from "./steps.ts";
import type { TestProcess } from "./test-process.ts";

export interface RunOptions {
  readonly cores: number;
  readonly signal: AbortSignal;
  /** Test files wait for it. Lint and the type check need nothing, so they run while it downloads. */
  readonly setUp?: Promise<unknown>;
  readonly onOutcome?: (outcome: Outcome) => void;
}

export async function runSteps(steps: readonly Step[], options: RunOptions): Promise<Outcome[]> {
  const { cores, signal, setUp, onOutcome } = options;
  const outcomes: Outcome[] = [];
  const waiting = new Set(steps);
  const running = new Map<Step, Promise<void>>();
  /** The shared processes that wait for the next file of their lane. */
  const idle = new Map<string, TestProcess>();
  const run = async (step: Step): Promise<void> => {
    const { suite, lane, sharesProcess } = step;
    const testProcess = (sharesProcess ? idle.get(lane) : undefined) ?? processFor(step);
    if (sharesProcess) idle.delete(lane);
    if (suite.command === undefined) await setUp;
    const outcome = await runStep(step, testProcess, signal);
    const hasNext = sharesProcess && waiting.values().some((other) => other.lane === lane && other.sharesProcess);
    if (hasNext) idle.set(lane, testProcess);
    else await testProcess.close(signal);
    outcomes.push(outcome);
    running.delete(step);
    onOutcome?.(outcome);
    const hasFailed = count([outcome], "failed") > 0;
    const title = `${hasFailed ? "FAIL" : "ok  "} [${outcomes.length}/${steps.length}] ${step.name}`;
    console.log(`${title}: ${summary([outcome])}, ${(outcome.durationMs / 1000).toFixed(1)} s`);
    if (hasFailed) console.log(outcome.output);
  };
  while (waiting.size > 0 && !signal.aborted) {
    const step = nextJob([...waiting], [...running.keys()], cores, new Set(idle.keys()));
    if (step === undefined) await Promise.race(running.values());
    else {
      waiting.delete(step);
      running.set(step, run(step));
    }
  }
  await Promise.all(running.values());
  for (const testProcess of idle.values()) await testProcess.close(signal);
  return outcomes;
}

/** Aborts when this process is told to stop. */
export function interruption(): AbortSignal {
  const stop = new AbortController();
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(name, () => stop.abort());
  return stop.signal;
}
