// What the overview and the hosts view are made from.
import type { NamedHostStatus } from "@triarch/admin";
import type { Problem, ServerCard } from "@triarch/console-model";
import type { ClusterObject } from "@triarch/cluster-api";

export interface ClusterFacts {
  /** `remote`: an administrator's on another machine. `api`: only what the Kubernetes API lets this user read. */
  readonly access: "local" | "server" | "remote" | "api";
  readonly isAvailable: boolean;
  /** A local cluster of which no process runs. */
  readonly isStopped?: boolean;
  readonly failuresTolerated: number | undefined;
  readonly servers: readonly ServerFacts[];
  /** Undefined, like `nodes` and `object`, where it could not be read. */
  readonly hosts: readonly NamedHostStatus[] | undefined;
  readonly nodes: readonly { readonly ready: boolean }[] | undefined;
  readonly object: ClusterObject | undefined;
  /** The Leases of the scheduler and the controller manager, and the servers that hold them. */
  readonly components: readonly { readonly name: string; readonly server: string }[];
  readonly virtualIpHolders: readonly string[];
  readonly problems: readonly Problem[];
  /** What was not checked. */
  readonly unknown?: readonly string[] | undefined;
  readonly backupRisks?: readonly Problem[] | undefined;
  readonly backups: string | undefined;
  /** The lines of `status` about the claims' files. */
  readonly volumes?: readonly string[] | undefined;
  /** Where those are saved. */
  readonly volumeLocation?: string | undefined;
  /** Every API server that the user can reach directly. */
  readonly apiUrls: readonly string[];
}

export type ServerFacts = Pick<ServerCard, "name" | "address" | "role" | "log">;

/** A Lease's holder is its component's identity and a random suffix. On a server, the identity is the server's name. */
export function identityOf(holder: string): string {
  return holder.split("_")[0] ?? "";
}
