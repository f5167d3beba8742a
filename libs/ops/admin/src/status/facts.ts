// The input and the output of `clusterProblems`.
import type { HostReport, HostRole } from "@triarch/plans";
import type { ProcessStatus } from "@triarch/supervisor";
import type { ApiStatus } from "./api-status.ts";
import type { MemberStatus } from "./members.ts";
import type { ScheduleReport } from "../backup-state/snapshots.ts";
import type { ViewerFacts } from "./viewer-facts.ts";
import type { VirtualIpStatus } from "./virtual-ip.ts";

/** Everything that `status` has observed. */
export interface StatusFacts {
  readonly reports: readonly HostReport[];
  readonly nowMs: number;
  /** Undefined on another machine. */
  readonly machine: MachineFacts | undefined;
  /** Empty on an agent. */
  readonly members: readonly Pick<MemberStatus, "name" | "role" | "errors" | "storeId" | "etcdUrl">[];
  /** Undefined without a quorum. */
  readonly api:
    | Pick<
        ApiStatus,
        | "nodes"
        | "agents"
        | "standbys"
        | "lifecycle"
        | "rollout"
        | "droppedRotation"
        | "manifests"
        | "volumeProblems"
        | "claimListing"
        | "servers"
        | "holders"
        | "applicationProblems"
        | "failures"
      >
    | undefined;
  readonly backups: ScheduleReport | undefined;
  readonly virtualIp?: VirtualIpStatus | undefined;
  /** Present for a user who has only the API: what stands in for the reports and the backup records. */
  readonly viewer?: Pick<ViewerFacts, "problems" | "unknown">;
  /** Reads that failed although there was a leader. */
  readonly failedReads: readonly string[];
}

export interface MachineFacts {
  /** Of its host. The machine of a local cluster, which runs all hosts, is `local`. */
  readonly name: string;
  readonly root: string;
  /** The command that starts it. */
  readonly command: "up" | HostRole;
  readonly isSupervised: boolean;
  readonly processes: readonly (Pick<ProcessStatus, "name" | "pid" | "state" | "restarts"> &
    Partial<ProcessStatus> & { readonly host?: string | undefined })[];
  readonly overdueCertificates: number;
}

/** "A: s1, s2; B: s3", or undefined if all hosts have the same value. */
export function describeDifference<Host extends { readonly name: string }>(
  hosts: readonly Host[],
  valueOf: (host: Host) => string | undefined,
): string | undefined {
  const groups = Map.groupBy(
    hosts.filter((host) => valueOf(host) !== undefined),
    valueOf,
  );
  if (groups.size < 2) return undefined;
  return [...groups].map(([value, group]) => `${value} on ${group.map(({ name }) => name).join(", ")}`).join(" and ");
}
