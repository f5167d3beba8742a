import type { Problem } from "../protocol.ts";

export type DrillResult = "passed" | "failed" | "skipped";

export interface Drills {
  readonly scenarios: readonly DrillScenario[];
  /** Why no scenario has a history. */
  readonly historyProblem?: Problem | undefined;
}

export interface DrillScenario {
  readonly name: string;
  readonly description: string;
  readonly needs: readonly string[];
  /** False for a user's plan, of which the cluster has only the history. */
  readonly canRun: boolean;
  readonly schedule?: string | undefined;
  /** Newest first. */
  readonly history: readonly {
    readonly atMs: number;
    readonly result: DrillResult;
    readonly message: string;
    readonly longestGapMs: number | null;
    readonly timeToLeaderMs: number | null;
  }[];
}

/** The drill that this console runs, or ran last. */
export interface DrillRun {
  readonly job: string;
  readonly name: string;
  readonly timeline: Timeline;
  /** A stopped run has no report, because its checks say nothing about the cluster. */
  readonly isStopped: boolean;
  readonly report?: DrillOutcome | undefined;
}

/** Times are from the start of the load. */
export interface Timeline {
  readonly untilMs: number;
  readonly lanes: readonly {
    readonly name: string;
    readonly roles: readonly Span[];
    readonly faults: readonly Span[];
  }[];
  readonly intervals: readonly {
    readonly atMs: number;
    readonly writeMs: number | null;
    readonly readMs: number | null;
    readonly errors: number;
  }[];
}

export interface Span {
  readonly label: string;
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface DrillOutcome {
  readonly result: DrillResult;
  readonly leaderBefore: string;
  readonly leaderAfter: string;
  readonly checks: readonly { readonly name: string; readonly result: DrillResult; readonly detail: string }[];
  readonly figures: readonly { readonly label: string; readonly value: string }[];
}
