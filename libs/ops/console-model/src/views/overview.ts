import type { Problem } from "../protocol.ts";
import type { Tone } from "./page.ts";

export interface Overview {
  readonly isAdministrator: boolean;
  readonly isAvailable: boolean;
  /** A local cluster of which no process runs, so its nodes are down too. */
  readonly isStopped: boolean;
  readonly tone: Tone;
  readonly headline: string;
  /** What to type while the cluster is not available, the safest first. */
  readonly nextSteps: readonly { readonly when: string; readonly command: string }[];
  readonly servers: readonly ServerCard[];
  /** Absent if the nodes cannot be read. */
  readonly workers?: { readonly ready: number; readonly notReady: number } | undefined;
  readonly problems: readonly Problem[];
  readonly problemsOmitted: number;
  /** What was not checked, as in `triarch status`. */
  readonly unknown: readonly string[];
  /** What the loss of all servers would cost. */
  readonly backupRisks: readonly Problem[];
  /** One line, if there have ever been backups. */
  readonly backups?: string | undefined;
  /** The lines of `status` about the claims' files. */
  readonly volumes: readonly string[];
}

export interface ServerCard {
  readonly name: string;
  readonly address: string;
  /**
   * `serving` and `not ready` are all that a user may learn who cannot read the Host objects. `not checked` is for one who
   * can, but reaches the servers only through a load balancer.
   */
  readonly role:
    "leader" | "follower" | "learner" | "no leader" | "unreachable" | "serving" | "not ready" | "not checked";
  readonly zone: string;
  /** Known only to an administrator. */
  readonly log?: { readonly term: number; readonly lag: number } | undefined;
  /** The Leases and the virtual IP that it holds. */
  readonly holds: readonly string[];
  readonly maintenance?: string | undefined;
}

/** All API servers together, without watches and streams. Latencies are null if there was no request. */
export interface TrafficPoint {
  readonly atMs: number;
  readonly requestsPerSecond: number;
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
}
