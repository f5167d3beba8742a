// Runs the steps in order and prints their results. Consecutive steps that can share the machine run two at a time.
import { sumOf, type Outcome, type Step } from "./step.ts";

const sharedMax = 2;

type Print = (line: string) => void;

export async function runSteps(steps: readonly Step[], signal: AbortSignal): Promise<Outcome> {
  const outcomes: Outcome[] = [];
  const running = new Set<Promise<void>>();
  for (const [i, step] of steps.entries()) {
    const shares = step.sharesMachine === true;
    while (running.size >= (shares ? sharedMax : 1)) await Promise.race(running);
    if (signal.aborted) break;
    const title = `[${i + 1}/${steps.length}] ${step.name}`;
    if (!shares) {
      outcomes.push(await runStep(step, title, console.log, signal));
      continue;
    }
    // Printed at the end, so that the lines of two steps do not mix.
    const lines: string[] = [];
    const finished = runStep(step, title, (line) => lines.push(line), signal).then((outcome) => {
      console.log(lines.join("\n"));
      outcomes.push(outcome);
      running.delete(finished);
    });
    running.add(finished);
  }
  await Promise.all(running);
  return sumOf(outcomes);
}

async function runStep(step: Step, title: string, print: Print, signal: AbortSignal): Promise<Outcome> {
  const startedAt = performance.now();
  print(title);
  const outcome = await step.run((line) => print(`      ${line}`), signal);
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
  const counts = `${outcome.passed} passed, ${outcome.failed} failed, ${outcome.skipped.length} skipped`;
  if (outcome.failed > 0) print(outcome.output);
  print(`      ${outcome.failed > 0 ? "FAILED" : "ok"}: ${counts}, ${seconds} s`);
  return outcome;
}
