// The Drill kind: the results of the drill whose name it has, and optionally its schedule.

export interface DrillSchedule {
  /** A cron expression for the times at which the maintenance window opens. */
  readonly schedule: string;
  /** How long the window stays open. */
  readonly window?: string | undefined;
  readonly timeZone?: string | undefined;
  /** Upper limits by figure, as in the file of `--thresholds`. */
  readonly thresholds?: Readonly<Record<string, number>> | undefined;
}

/** What is kept of one run. */
export interface DrillRecord {
  readonly startedAt: string;
  readonly durationMs: number;
  readonly result: "passed" | "failed" | "skipped";
  /** The checks that failed, or why the drill was skipped. */
  readonly message: string;
  readonly figures: Readonly<Record<string, number>>;
  /** For a scheduled run: when its window opened. */
  readonly window?: string | undefined;
}

export interface DrillObject {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata: { readonly name: string; readonly resourceVersion?: string; readonly creationTimestamp?: string };
  readonly spec?: Partial<DrillSchedule> | undefined;
  readonly status?:
    | {
        /** Newest first. */
        readonly history?: readonly DrillRecord[];
        /** The last window that was used or missed. */
        readonly lastWindow?: string | undefined;
        readonly nextWindow?: string | undefined;
        readonly message?: string | undefined;
      }
    | undefined;
}

const drillHistoryMax = 50;

/** Adds a run, unless the history has it already. When the history is full, the oldest record is dropped. */
export function withRecord(drill: DrillObject, record: DrillRecord): DrillObject {
  const earlier = (drill.status?.history ?? []).filter(({ startedAt }) => startedAt !== record.startedAt);
  return { ...drill, status: { ...drill.status, history: [record, ...earlier].slice(0, drillHistoryMax) } };
}

export function recordWithoutRun(window: string, result: DrillRecord["result"], message: string): DrillRecord {
  return { startedAt: window, durationMs: 0, result, message, figures: {}, window };
}

export const drillProperties = {
  spec: {
    type: "object",
    properties: {
      schedule: { type: "string", description: "cron expression: when the maintenance window opens", maxLength: 200 },
      window: { type: "string", description: "how long it stays open (default: 1h)", maxLength: 20 },
      timeZone: { type: "string", description: "IANA name (default: UTC)", maxLength: 100 },
      thresholds: { type: "object", maxProperties: 50, additionalProperties: { type: "number", minimum: 0 } },
    },
  },
};
