// A host's observations at the start of each pass. Only durations carry over from earlier passes.
import type { SharedSettings } from "../settings/shared-settings.ts";
import type { QuorumMember } from "./desired.ts";
import type { ServerEndpoint } from "./endpoint.ts";
import type { Incarnation } from "./incarnation.ts";

export interface ObservedHost {
  /** Distinguishes this run of the supervisor from a copy of its data directory. */
  readonly runId: string;
  readonly hasAddress: boolean;
  /** The interface that has the address. */
  readonly addressDevice?: string | undefined;
  /** The length of its prefix there, and that interface's other addresses of the same family. */
  readonly addressLink?: { readonly prefixLength: number; readonly others: readonly string[] } | undefined;
  /** The address that has taken the place of the current one on its interface. Only looked for when that is gone. */
  readonly detectedAddress: string | undefined;
  /** The period in which all certificates are valid. Undefined: one is missing, lacks a name, or a kubeconfig is stale. */
  readonly credentials: CredentialPeriod | undefined;
  readonly store: ObservedStore;
  readonly groups: Readonly<Record<ProcessGroup, GroupState>>;
  /** The hosts that responded or called. Undefined if this host has no credentials to call them with. */
  readonly peers: readonly Peer[] | undefined;
  /** Newer incarnations that agents have passed on. Like those of peers, their signatures are verified. */
  readonly notices: readonly Incarnation[];
  /** A server has rejected its certificate as that of a removed member or agent. */
  readonly isRemoved?: boolean;
  /** All its pods have been stopped, and no kubelet has started since. Absent if it has no machine of its own. */
  readonly hasStoppedPods?: boolean | undefined;
  /** The API URL of a server that has a quorum and other CAs than this one. */
  readonly otherCasAt?: string | undefined;
  /** Its own shareable settings, and the digest of its installed keyring. */
  readonly inEffect?: SharedSettings | undefined;
  readonly keyring?: string | undefined;
  readonly serverKey?: string | undefined;
  /** A linearizable read of the members, made in this pass. */
  readonly quorum: Quorum | undefined;
  /** Entries by which its learner is behind the leader. */
  readonly learnerLag: number | undefined;
  readonly isApiReady: boolean;
  /** Why its Node is not ready; undefined if it is, or if the host has none. */
  readonly nodeProblem: string | undefined;
  /** Its target from the Cluster object. */
  readonly target: SettingsTarget | undefined;
  /** Its orders from upgrades and healing. Undefined while they are unknown. */
  readonly orders?: HostOrders | undefined;
  /** Versions of triarch. Absent in a local cluster; `installed` is undefined while it cannot be read. */
  readonly versions?: { readonly running: string; readonly installed: string | undefined } | undefined;
  /** Monotonic durations since its server was started, and since its settings went on trial. */
  readonly serverAgeMs: number;
  readonly trialAgeMs: number;
}

export interface CredentialPeriod {
  readonly notBeforeMs: number;
  readonly renewAtMs: number;
  readonly notAfterMs: number;
}

export interface ObservedStore {
  /** The store's folder is a link to a path that does not exist. */
  readonly isUnreachable: boolean;
  readonly tag: StoreTag | undefined;
  readonly hasLog: boolean;
  readonly hasDatabase: boolean;
  /** The member has stopped for good, on evidence from the server `witness`. `finding` completes "the store ...". */
  readonly abandoned?: { readonly cause: "reverted" | "diverged"; readonly witness: string; readonly finding: string };
}

/** A file in the store that identifies its owner and records which data must be present. */
export interface StoreTag {
  /** `STORE/MEMBER`. */
  readonly owner: string;
  /** `blank`: nothing yet. `restored`: a database. `started`: a log. */
  readonly phase: "blank" | "restored" | "started";
}

/** `port`: the supervisor's. `control`: scheduler and controller manager. `node`: kubelet and kube-proxy. */
export type ProcessGroup = "port" | "apiserver" | "control" | "node";

/**
 * `empty`: it has nothing to run. `running` includes a process that the supervisor is about to restart. `held`: a drill
 * or an operator keeps it down. `failing`: it keeps exiting at start-up.
 */
export type GroupState = "empty" | "absent" | "running" | "outdated" | "held" | "failing";

export interface Quorum {
  readonly storeId: string;
  readonly leaderId: string;
  readonly members: readonly QuorumMember[];
  /** The voters that have started. */
  readonly servers: readonly ServerEndpoint[];
  /** The learners that have started, standbys among them. */
  readonly learners?: readonly ServerEndpoint[];
}

/** Another server's description of itself. */
export interface Peer {
  readonly name: string;
  readonly runId: string;
  readonly incarnation: Incarnation;
  /** Its own entry, and the other voters as it knows them. */
  readonly endpoint: ServerEndpoint;
  readonly servers: readonly ServerEndpoint[];
  readonly hasQuorum: boolean;
  /** Its server has been started. */
  readonly isServing: boolean;
  readonly isApiReady: boolean;
  /** The operator named it with `--join`. */
  readonly isNamed?: boolean;
  /** These parts of its report are absent if it has only called. */
  readonly memberRole?: "leader" | "voter" | "learner" | "none";
  readonly installed?: InstalledKeys | undefined;
  readonly settings?: {
    readonly inEffect: SharedSettings;
    readonly shared: SharedSettings | undefined;
    readonly isOnTrial: boolean;
  };
}

export interface SettingsTarget {
  readonly values: SharedSettings;
  readonly generation: number;
  /** Servers apply a change one at a time. */
  readonly mayApply: boolean;
}

export interface HostOrders {
  /** It is this host's turn to restart, if this version is the installed one. */
  readonly restartOn?: string | undefined;
  /** Its vote is about to go to a standby, after which it becomes one itself. */
  readonly isDemoted: boolean;
}

export function isStarted(state: GroupState): boolean {
  return state !== "empty" && state !== "absent";
}

export interface InstalledKeys {
  /** Digests of a server's keyring and ledger, and of the CAs in ca.crt. */
  readonly keyring?: string;
  readonly ledger?: string;
  readonly trust?: string;
  /** The public key with which a server exchanges keyrings. */
  readonly serverKey?: string | undefined;
  /** From `closedRecipients`. */
  readonly recipients?: readonly string[] | undefined;
  /** Digests of the lists of revocations that an agent has last installed. */
  readonly revocations?: readonly string[];
}
