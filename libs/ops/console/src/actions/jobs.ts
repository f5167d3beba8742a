// The actions that run or have run in this process.
import { randomUUID } from "node:crypto";
import type { Job } from "@triarch/console-model";
import { OperationError, type Progress } from "@triarch/reporting";
import { problemOf } from "../cluster/problem.ts";

export interface JobContext {
  readonly id: string;
  readonly progress: Progress;
  /** Aborts when the job is stopped, and when it has ended. */
  readonly signal: AbortSignal;
}

/** The outcome as a sentence, or why nothing was done. */
export type JobResult = string | { readonly skipped: string };

type Work = (context: JobContext) => Promise<JobResult>;

interface Entry {
  job: Job;
  readonly stop: AbortController;
  ended: Promise<void>;
}

const runningMax = 8;
/** The oldest one that has ended is dropped, and a failure only if there is no other. */
const jobsMax = 20;
const notesMax = 20;

export class Jobs {
  /** Newest first. */
  #entries: readonly Entry[] = [];
  #endedCount = 0;

  list(): readonly Job[] {
    return this.#entries.map(({ job }) => job);
  }

  /** @returns the id */
  start({ action, title, command }: Pick<Job, "action" | "title" | "command">, work: Work): string {
    const running = this.list().filter(({ state }) => state === "running");
    if (running.some((job) => job.command === command))
      throw new OperationError("alreadyRunning", "this action is already running");
    if (running.length >= runningMax)
      throw new OperationError("unavailable", `${runningMax} actions are running`, {
        remedy: "wait for one, or stop it",
      });
    const job: Job = { id: randomUUID(), action, title, command, state: "running", summary: "", notes: [] };
    const entry: Entry = { job, stop: new AbortController(), ended: Promise.resolve() };
    const ended = this.#entries.filter((old) => old.job.state !== "running");
    const oldest = ended.findLast((old) => old.job.state !== "failed") ?? ended.at(-1);
    const dropped = this.#entries.length < jobsMax ? undefined : oldest;
    this.#entries = [entry, ...this.#entries.filter((old) => old !== dropped)];
    entry.ended = run(entry, work, () => ++this.#endedCount);
    return job.id;
  }

  stop(id: string): void {
    this.#entries.find(({ job }) => job.id === id)?.stop.abort(new OperationError("interrupted", "it was stopped"));
  }

  /** Resolves when every job has cleaned up. A drill removes its faults first. */
  async close(): Promise<void> {
    for (const { job } of this.#entries) this.stop(job.id);
    await Promise.all(this.#entries.map(({ ended }) => ended));
  }
}

async function run(entry: Entry, work: Work, nextEndOrder: () => number): Promise<void> {
  const { signal } = entry.stop;
  const update = (change: Partial<Job>): void => void (entry.job = { ...entry.job, ...change });
  const progress: Progress = {
    step: (title, stepWork) => {
      update({ summary: title });
      return stepWork({ detail: (text) => update({ summary: text === "" ? title : `${title}: ${text}` }) });
    },
    note: (text) => update({ notes: [...entry.job.notes, text].slice(-notesMax) }),
  };
  try {
    const result = await work({ id: entry.job.id, progress, signal });
    update(
      typeof result === "string"
        ? { state: "succeeded", summary: result }
        : { state: "skipped", summary: result.skipped },
    );
  } catch (error) {
    update(
      signal.aborted ? { state: "stopped", summary: "" } : { state: "failed", summary: "", problem: problemOf(error) },
    );
  }
  update({ endOrder: nextEndOrder() });
  entry.stop.abort();
}
