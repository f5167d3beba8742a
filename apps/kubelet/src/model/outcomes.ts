// What admission, probes and image pulls report to a pod's worker.

/** Why a container that should run does not: image pull, configuration, back-off. */
export interface Waiting {
  readonly reason: string;
  readonly message: string;
}

export interface ProbeOutcome {
  /** The startup probe passed, or there is none. */
  readonly started: boolean;
  readonly ready: boolean;
  /** A liveness or startup probe reached its failure threshold: the container has to stop. */
  readonly failed?: string;
  /** The failed probe's own grace period. */
  readonly graceSeconds?: number | undefined;
}

export type EventSink = (type: "Normal" | "Warning", reason: string, message: string) => void;
