import type { HostRole } from "../settings/role.ts";
import type { SharedSettings } from "../settings/shared-settings.ts";
import type { SettingsFailure } from "./desired.ts";
import type { InstalledKeys, Peer } from "./observed.ts";
import type { HostState } from "./plan.ts";

/** A host's report to its peers, `triarch status` and its Host object. It needs no quorum. */
export interface HostReport extends Peer {
  readonly role: HostRole;
  readonly address: string;
  readonly zone: string;
  readonly version: string;
  /** What it would run after a restart. Absent if it cannot restart itself. */
  readonly installedVersion?: string | undefined;
  readonly isStandby?: boolean | undefined;
  /** It votes, and has recorded that it returns as a standby when its member is removed. */
  readonly acceptsDemotion?: boolean | undefined;
  readonly state: HostState;
  /** Of the store that its member belongs to. */
  readonly storeId: string | undefined;
  readonly memberRole: "leader" | "voter" | "learner" | "none";
  readonly certificatesExpireAtMs: number;
  /** SHA-256 of the public keys that all servers must share, by name. */
  readonly keyFingerprints: Readonly<Record<string, string>>;
  readonly installed?: InstalledKeys | undefined;
  readonly settings: {
    /** Every shareable setting as its processes have it. */
    readonly inEffect: SharedSettings;
    readonly shared: SharedSettings | undefined;
    readonly isOnTrial: boolean;
    readonly failure: SettingsFailure | undefined;
  };
  /** Components that keep exiting or are not ready, and actions that fail. */
  readonly problems: readonly string[];
  /** Those that have recently called this server. Absent if there are none. */
  readonly unregisteredHosts?: readonly UnregisteredHost[];
}

/**
 * A host with a certificate of the cluster: an agent without a record, which is served only while it has a Node, or a
 * server that a restore has not admitted.
 */
export interface UnregisteredHost {
  readonly name: string;
  readonly hasNode: boolean;
  readonly isServer?: true;
}
