// A host's persistent state: its identity, and the last desired state that it knows. It starts from this without a
// quorum.
import type { Settings } from "@triarch/apimachinery";
import type { HostRole } from "../settings/role.ts";
import type { SharedSettings } from "../settings/shared-settings.ts";
import type { ServerEndpoint } from "./endpoint.ts";
import type { Incarnation } from "./incarnation.ts";

export interface DesiredHost {
  readonly name: string;
  readonly role: HostRole;
  readonly address: HostAddress;
  /** This server's URLs, which follow from its address and ports. */
  readonly endpoint: ServerEndpoint;
  readonly incarnation: Incarnation;
  readonly membership: Membership;
  /** The voters, as last seen. Empty in a local cluster, whose hosts share a machine and never move. */
  readonly servers: readonly ServerEndpoint[];
  /** Servers of superseded incarnations that may not know of it yet. */
  readonly formerServers: readonly ServerEndpoint[];
  readonly settings: HostSettings;
  /** Its first join has not finished, and is rolled back if it fails. */
  readonly isFirstJoin: boolean;
  /** The servers hold a reservation that it confirms when it is ready. */
  readonly mustConfirm: boolean;
  /** An operator has passed `--rejoin`, and the server does not know yet whether it is still a member. */
  readonly mayRejoin?: true | undefined;
}

/** The fields that a plan may change. They are written together, atomically. */
export type HostChange = Partial<
  Pick<DesiredHost, "address" | "incarnation" | "membership" | "servers" | "formerServers" | "settings" | "mayRejoin">
>;

export interface HostAddress {
  readonly current: string;
  readonly moves: number;
  /** It has been seen on an interface of the machine. One behind NAT never is, and is never given up. */
  readonly isLocal: boolean;
  /** The interface on which it was last seen. */
  readonly device?: string | undefined;
  /** The length of its network's prefix there. */
  readonly prefixLength?: number | undefined;
  /** Addresses that have been seen beside it on its interface, the latest first. The host never follows one of them. */
  readonly foreign?: readonly string[] | undefined;
  /** From `--advertise-address`, until the host has moved there. */
  readonly requested?: string | undefined;
  /** The operator has named it, or it follows DHCP. Absent after a move by 0.4.0 or earlier, which may be an accident. */
  readonly isIntended?: boolean | undefined;
  /** Earlier addresses, which a configuration file may still name. */
  readonly former: readonly string[];
}

export type Membership =
  /** An agent. */
  | { readonly kind: "none" }
  | JoiningMembership
  | ActiveMembership
  /** It stays out until an operator passes `--rejoin`. */
  | { readonly kind: "removed"; readonly cause: "member removed" | "superseded" };

/** It has no member, and adds itself as a learner. */
export interface JoiningMembership {
  readonly kind: "joining";
  /** Its previous member in the same store, whose data is lost. */
  readonly replaces?: { readonly id: string; readonly storeId: string } | undefined;
  /** It is not promoted. */
  readonly staysLearner?: boolean | undefined;
}

export interface ActiveMembership {
  readonly kind: "member";
  readonly id: string;
  readonly storeId: string;
  readonly isLearner: boolean;
  /** A learner does not promote itself. A voter joins again as such a learner when its member is removed. */
  readonly staysLearner?: boolean | undefined;
  /**
   * `new`: the only state in which it may create an empty store. `untagged`: 0.2.0 wrote the store.
   * `tagged`: the store names this member as its owner. `started`: it also has had a log.
   */
  readonly store: "new" | "untagged" | "tagged" | "started";
  /** The members that a new learner calls first. Present only in the change that makes it one. */
  readonly initialMembers?: readonly QuorumMember[];
}

export interface QuorumMember {
  readonly id: string;
  /** Empty until it has started. */
  readonly name: string;
  readonly peerUrl: string;
  readonly isLearner: boolean;
}

export interface HostSettings {
  /** What its processes are started with. */
  readonly values: Settings;
  /** The shared settings that it applied last. Absent until it has seen the Cluster object. */
  readonly shared?: SharedSettings | undefined;
  readonly trial?: SettingsTrial | undefined;
  readonly failure?: SettingsFailure | undefined;
}

/** New settings are on trial until the host is ready with them. It goes back by itself, because it may have no quorum. */
export interface SettingsTrial {
  /** The hosts of a local cluster share their settings; this one tries them. */
  readonly host: string;
  readonly generation: number;
  readonly previous: Pick<HostSettings, "values" | "shared">;
}

export interface SettingsFailure {
  readonly generation: number;
  readonly values: SharedSettings;
  readonly reason: string;
}
