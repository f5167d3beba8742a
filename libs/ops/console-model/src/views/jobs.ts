import type { Action } from "../actions.ts";
import type { Problem } from "../protocol.ts";

export type JobState = "running" | "succeeded" | "failed" | "skipped" | "stopped";

/** An action that was started. It belongs to the console's process, and so outlasts a reload of the page. */
export interface Job {
  readonly id: string;
  readonly action: Action;
  readonly title: string;
  readonly command: string;
  readonly state: JobState;
  /** From 1, in the order in which the jobs have ended. Absent while it runs. */
  readonly endOrder?: number | undefined;
  /** The current step, or the outcome. */
  readonly summary: string;
  readonly notes: readonly string[];
  readonly problem?: Problem | undefined;
}
