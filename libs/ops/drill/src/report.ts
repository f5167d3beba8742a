// The result of one drill; also the form of `-o json`. Times named `atMs` are relative to the first fault.

export type Role = "leader" | "follower" | "learner" | "no leader" | "unreachable";

export interface RoleChange {
  readonly member: string;
  readonly role: Role;
  readonly atMs: number;
}

export interface FaultSpan {
  /** A member's name, or for example `kubelet w1`. */
  readonly target: string;
  readonly kind: string;
  readonly atMs: number;
  readonly healedAtMs: number;
}

export interface DrillCheck {
  readonly name: string;
  readonly result: "passed" | "failed" | "skipped";
  readonly detail: string;
}

/** The measurements, each of which can have a threshold. */
export const figureLabels = {
  serviceFailoverMs: "time until the Service avoids the machine",
  deploymentFailoverMs: "time until the Deployment is whole",
  statefulSetFailoverMs: "time until the StatefulSet has moved",
  longestGapMs: "longest write gap",
  longestReadGapMs: "longest read gap",
  writeP50Ms: "write latency, p50",
  writeP99Ms: "write latency, p99",
  readP50Ms: "read latency, p50",
  readP99Ms: "read latency, p99",
  timeToLeaderMs: "time to a new leader",
  controllersActMs: "time until controllers act",
  catchUpMs: "recovery after healing",
  failedRequests: "failed API requests",
  unknownWrites: "writes of unknown outcome",
  lostWrites: "lost writes",
  duplicatedWrites: "duplicated writes",
  watchGaps: "watch gaps",
  componentRestarts: "restarts of healthy components",
  failedServiceRequests: "failed Service requests",
} as const;

export type Figure = keyof typeof figureLabels;
/** Null: not measured in this drill. */
export type Figures = Readonly<Record<Figure, number | null>>;
export type Thresholds = Readonly<Partial<Record<Figure, number>>>;

/** The requests that started within one interval. Latencies are the highest, null without a success. */
export interface Interval {
  readonly atMs: number;
  readonly writeMs: number | null;
  readonly readMs: number | null;
  readonly errors: number;
}

export interface DrillReport extends Figures {
  readonly drill: string;
  readonly description: string;
  readonly cluster: { readonly id: string; readonly members: readonly string[] };
  readonly startedAt: string;
  readonly durationMs: number;
  readonly result: DrillCheck["result"];
  /** False also for a skipped drill. */
  readonly passed: boolean;
  readonly leaderBefore: string;
  readonly leaderAfter: string;
  readonly writes: { readonly acknowledged: number; readonly refused: number; readonly unknown: number };
  readonly linearizability: "linearizable" | "violation" | "undecided" | null;
  readonly thresholds: Thresholds;
  readonly checks: readonly DrillCheck[];
  readonly roles: readonly RoleChange[];
  readonly faults: readonly FaultSpan[];
  readonly intervals: readonly Interval[];
  readonly acknowledgedAtMs: readonly number[];
  /** Only for `machine-loss` and `volume-loss`: for how long each workload was affected. */
  readonly outages?: readonly FaultSpan[];
  /** Only for `point-in-time-restore`, if it lacked the recovery key or did not reach a volume: what a pass does not prove, and why. */
  readonly unproven?: string;
  /** Only for a plan with probes. */
  readonly probes?: readonly ProbeResult[];
}

export interface ProbeResult {
  readonly name: string;
  readonly requests: number;
  readonly failedRequests: number;
  readonly longestGapMs: number | null;
}

/** Label, value and threshold of each figure that was measured. */
export function figureRows(report: DrillReport): [string, string, string][] {
  return (Object.keys(figureLabels) as Figure[]).flatMap((figure) => {
    const format = (value: number | undefined): string =>
      value === undefined ? "" : `${value}${figure.endsWith("Ms") ? " ms" : ""}`;
    const value = report[figure];
    return value === null ? [] : [[figureLabels[figure], format(value), format(report.thresholds[figure])]];
  });
}
