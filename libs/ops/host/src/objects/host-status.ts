// The status of a Host object.
import type { HostReport, HostRole } from "@triarch/host-plan";

export interface HostStatus {
  readonly role: HostRole;
  readonly address: string;
  readonly zone?: string;
  readonly version?: string;
  /** What it would run after a restart. Absent if it cannot restart itself. */
  readonly installedVersion?: string;
  readonly standby?: true;
  /** The leader adds this phase to what the host reports. */
  readonly maintenance?: string;
  readonly state: "Ready" | "Starting" | "Blocked" | "Unreachable";
  readonly message?: string;
  readonly memberRole?: HostReport["memberRole"];
  readonly certificatesExpireAt?: string;
  readonly keyFingerprints?: Readonly<Record<string, string>>;
  /** A digest of the CAs that it trusts. Equal on all hosts, except during a rotation. */
  readonly trust?: string | undefined;
  /** The settings in which a flag of this host departs from the Cluster object. */
  readonly disagreesOn?: readonly string[];
  readonly problems?: readonly string[];
}
