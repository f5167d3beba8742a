// Runs one drill at a time, as `triarch drill run` does, and keeps the last one for the page.
import { systemClock } from "@triarch/base";
import type { DrillOutcome, DrillRun } from "@triarch/console-model";
import { figureRows, prepareDrills, requireDrill, type DrillReport, type Evidence } from "@triarch/drill";
import { OperationError } from "@triarch/reporting";
import type { ConsoleSettings } from "../cluster/settings.ts";
import type { JobContext, JobResult } from "./jobs.ts";
import { timelineOf } from "./timeline.ts";

interface Run {
  readonly job: string;
  readonly name: string;
  isRunning: boolean;
  isStopped: boolean;
  evidence?: Evidence;
  report?: DrillReport;
}

export class DrillRunner {
  #last: Run | undefined;

  current(): DrillRun | undefined {
    if (this.#last === undefined) return undefined;
    const { job, name, isStopped, evidence, report } = this.#last;
    const timeline = evidence
      ? timelineOf(evidence, evidence.endedAtMs || systemClock.nowMs())
      : { untilMs: 0, lanes: [], intervals: [] };
    return { job, name, timeline, isStopped, report: report && outcomeOf(report) };
  }

  reportOf(job: string): DrillReport {
    if (this.#last?.job === job && this.#last.report !== undefined) return this.#last.report;
    throw new OperationError("notFound", "the console keeps only the report of its last drill");
  }

  async run(
    name: string,
    { target, backups }: ConsoleSettings,
    { id, progress, signal }: JobContext,
  ): Promise<JobResult> {
    requireDrill(name);
    if (this.#last?.isRunning === true)
      throw new OperationError("alreadyRunning", `the drill ${this.#last.name} is running`, {
        remedy: "wait for it, or stop it",
      });
    const run: Run = { job: id, name, isRunning: true, isStopped: false };
    this.#last = run;
    try {
      const key = backups.keyFile === undefined ? {} : { keyFile: backups.keyFile };
      const observe = (_scenario: unknown, evidence: Evidence): void => void (run.evidence = evidence);
      const reports = await prepareDrills(
        name,
        { ...target, ...key, yes: true, hold: "3s" },
        { progress, signal, observe },
      );
      for await (const report of reports) if (!signal.aborted) run.report = report;
    } finally {
      run.isRunning = false;
      run.isStopped = signal.aborted && run.report === undefined;
    }
    if (run.isStopped) signal.throwIfAborted();
    if (run.report?.result === "passed") return "It passed.";
    const reasons = (run.report?.checks ?? []).filter(({ result }) => result === run.report?.result);
    if (run.report?.result === "skipped") return { skipped: reasons.map(({ detail }) => detail).join("; ") };
    throw new OperationError(
      "rejected",
      `failed: ${reasons.map(({ name, detail }) => `${name} (${detail})`).join("; ")}`,
    );
  }
}

function outcomeOf(report: DrillReport): DrillOutcome {
  const { result, leaderBefore, leaderAfter, checks } = report;
  return {
    result,
    leaderBefore,
    leaderAfter,
    checks,
    figures: figureRows(report).map(([label, value]) => ({ label, value })),
  };
}
