// The Host kind: what a host last reported.
import type { WireGuardRecord } from "@triarch/apimachinery";
import { disagreements, type HostReport, type HostRole } from "@triarch/plans";

export interface HostObject {
  readonly metadata: { readonly name: string; readonly annotations?: Readonly<Record<string, string>> };
  readonly status?: HostStatus;
}

export interface HostStatus {
  readonly role: HostRole;
  readonly address: string;
  /** Of a server. */
  readonly apiUrl?: string;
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
  /** It is not part of a report. A server writes it when the host requests that, and every kube-proxy reads it. */
  readonly wireguard?: WireGuardRecord;
}

export function hostStatusOf(report: HostReport): HostStatus {
  const { role, address, zone, state, memberRole, keyFingerprints, settings, problems } = report;
  const states = { ready: "Ready", starting: "Starting", blocked: "Blocked", refused: "Blocked" } as const;
  return {
    role,
    address,
    ...(role === "server" && report.endpoint !== undefined && { apiUrl: report.endpoint.apiUrl }),
    zone,
    version: report.version,
    ...(report.installedVersion !== undefined && { installedVersion: report.installedVersion }),
    ...(report.isStandby === true && { standby: true }),
    state: states[state.kind],
    message: state.kind === "ready" ? "" : [state.message, "remedy" in state ? state.remedy : []].flat().join("; "),
    ...(role === "server" ? { memberRole, keyFingerprints } : {}),
    ...(report.installed?.trust === undefined ? {} : { trust: report.installed.trust }),
    certificatesExpireAt: new Date(report.certificatesExpireAtMs).toISOString(),
    disagreesOn: settings.shared === undefined ? [] : disagreements(role, settings.inEffect, settings.shared),
    problems,
  };
}
