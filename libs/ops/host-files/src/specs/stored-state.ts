// The parts of a `DesiredHost` that host.json and cluster.json store alike. All fields are absent in files of 0.2.0.
import type { HostSettings, JoiningMembership, Membership, Settings } from "@triarch/plans";

/** Beside the member's ids, which the two files store differently. */
export interface MemberState {
  /** The member has been added and does not vote yet. */
  readonly learner?: true | undefined;
  readonly staysLearner?: true | undefined;
  /** Absent: the store was written by 0.2.0, and has no tag yet. */
  readonly storeState?: "new" | "tagged" | "started" | undefined;
  /** While it has no member: the one whose data was lost. */
  readonly replaces?: JoiningMembership["replaces"];
  readonly removed?: "member removed" | "superseded" | undefined;
}

export interface SettingsState {
  readonly sharedSettings?: Omit<HostSettings, "values"> | undefined;
}

export const noMemberState: MemberState = {
  learner: undefined,
  staysLearner: undefined,
  storeState: undefined,
  replaces: undefined,
  removed: undefined,
};

/** @param ids undefined if the file records no member */
export function membershipOf(
  state: MemberState,
  ids: { readonly id: string; readonly storeId: string } | undefined,
): Membership {
  const { removed, replaces, staysLearner, learner, storeState } = state;
  if (removed !== undefined) return { kind: "removed", cause: removed };
  if (ids === undefined) return { kind: "joining", replaces, staysLearner };
  return { kind: "member", ...ids, isLearner: learner === true, staysLearner, store: storeState ?? "untagged" };
}

export function memberStateOf(membership: Membership): MemberState {
  if (membership.kind === "none") return noMemberState;
  if (membership.kind === "removed") return { ...noMemberState, removed: membership.cause };
  const common = { ...noMemberState, staysLearner: membership.staysLearner === true || undefined };
  if (membership.kind === "joining") return { ...common, replaces: membership.replaces };
  const storeState = membership.store === "untagged" ? undefined : membership.store;
  return { ...common, learner: membership.isLearner || undefined, storeState };
}

export function storedSettings({
  values,
  ...sharedSettings
}: HostSettings): SettingsState & { readonly settings: Settings } {
  return { settings: values, sharedSettings };
}
