import type { Problem } from "../protocol.ts";

export type JobState = "running" | "succeeded" | "failed" | "stopped";

/** An action that was started. It belongs to the console's process, and so outlasts a reload of the page. */
export interface Job {
  readonly id: string;
  readonly title: string;
  readonly command: string;
  readonly state: JobState;
  /** The current step, or the outcome. */
  readonly summary: string;
  readonly notes: readonly string[];
  readonly problem?: Problem | undefined;
}
