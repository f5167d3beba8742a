import {
  isStarted,
  ownQuorum,
  setting,
  type HostReport,
  type HostState,
  type HostView,
  type Membership,
  type Quorum,
  type SharedSettings,
} from "@triarch/plans";
import type { Platform } from "@triarch/platform";

export interface ReportParts {
  readonly state: HostState;
  readonly inEffect: SharedSettings;
  readonly keyFingerprints: Readonly<Record<string, string>>;
  readonly installed: HostReport["installed"];
  readonly problems: readonly string[];
  readonly unregisteredHosts?: HostReport["unregisteredHosts"] | undefined;
}

export function hostReport(
  platform: Platform,
  view: HostView,
  { state, inEffect, keyFingerprints, installed, problems, unregisteredHosts = [] }: ReportParts,
): HostReport {
  const { desired, observed } = view;
  const { membership, settings } = desired;
  const quorum = ownQuorum(view);
  // A local cluster lists no servers. Its learners that are not promoted are no standbys.
  const staysLearner = membership.kind === "member" && membership.staysLearner === true && desired.servers.length > 0;
  return {
    name: desired.name,
    role: desired.role,
    runId: observed.runId,
    version: platform.version,
    installedVersion: observed.versions && (observed.versions.installed ?? platform.version),
    isStandby: staysLearner && membership.isLearner,
    acceptsDemotion: staysLearner && !membership.isLearner,
    address: desired.address.current,
    zone: setting(settings.values, "zone"),
    incarnation: desired.incarnation,
    endpoint: desired.endpoint,
    servers: desired.servers,
    state,
    hasQuorum: quorum !== undefined && observed.isApiReady,
    isServing: isStarted(observed.groups.apiserver),
    isApiReady: observed.isApiReady && observed.groups.apiserver === "running",
    storeId: membership.kind === "member" ? membership.storeId : undefined,
    memberRole: memberRoleOf(membership, quorum),
    certificatesExpireAtMs: observed.credentials?.notAfterMs ?? 0,
    keyFingerprints,
    installed,
    settings: { inEffect, shared: settings.shared, isOnTrial: settings.trial !== undefined, failure: settings.failure },
    problems,
    ...(unregisteredHosts.length > 0 && { unregisteredHosts }),
  };
}

function memberRoleOf(membership: Membership, quorum: Quorum | undefined): HostReport["memberRole"] {
  if (membership.kind !== "member") return "none";
  if (membership.isLearner) return "learner";
  return quorum?.leaderId === membership.id ? "leader" : "voter";
}
