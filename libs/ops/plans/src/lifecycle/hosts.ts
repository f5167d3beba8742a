// The hosts as the plans of upgrades, maintenance and healing see them.
import type { QuorumMember } from "../model/desired.ts";
import type { HostReport } from "../model/report.ts";

export interface HostFacts {
  readonly name: string;
  readonly role: "voter" | "learner" | "agent";
  /** Of a server's member. */
  readonly id?: string;
  readonly isReady: boolean;
  /** The rest is absent if the host does not respond. */
  readonly version?: string | undefined;
  readonly installedVersion?: string | undefined;
  readonly zone?: string | undefined;
  readonly isStandby?: boolean | undefined;
  readonly acceptsDemotion?: boolean | undefined;
  /** Why it is not ready, and what fails on it. */
  readonly problem?: string | undefined;
}

export type ServerFacts = HostFacts & { readonly id: string };

export type ServerReport = Pick<
  HostReport,
  | "endpoint"
  | "state"
  | "isApiReady"
  | "settings"
  | "version"
  | "installedVersion"
  | "zone"
  | "isStandby"
  | "acceptsDemotion"
  | "problems"
>;

/** Every member, also one that has not started. */
export function serverFacts(members: readonly QuorumMember[], reports: readonly ServerReport[]): ServerFacts[] {
  return members.map(({ id, name, isLearner }) => {
    const member = { id, name, role: isLearner ? "learner" : "voter" } as const;
    const report = reports.find(({ endpoint }) => endpoint.id === id);
    if (report === undefined) return { ...member, isReady: false, problem: "it does not respond" };
    const { state, version, installedVersion, zone, isStandby, acceptsDemotion } = report;
    const isReady = state.kind === "ready" && report.isApiReady && !report.settings.isOnTrial;
    const problem = [state.kind === "ready" ? [] : state.message, report.problems].flat().join("; ");
    return { ...member, isReady, version, installedVersion, zone, isStandby, acceptsDemotion, problem };
  });
}

export function votersOf<Host extends HostFacts>(hosts: readonly Host[]): readonly Host[] {
  return hosts.filter(({ role }) => role === "voter");
}

export function namesOf(hosts: readonly { readonly name: string }[]): string {
  return hosts.map(({ name }) => name).join(", ");
}
