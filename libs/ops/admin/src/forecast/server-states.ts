// Which servers count towards the quorum in a forecast.
import type { ClusterState } from "@triarch/forecast";
import type { NamedHostStatus } from "../cluster/objects.ts";
import type { MemberStatus } from "../status/members.ts";

type Member = Pick<MemberStatus, "name" | "role">;
type Host = Pick<NamedHostStatus, "name" | "zone" | "memberRole" | "state">;

export function isAnyReachable(members: readonly Member[]): boolean {
  return members.some(({ role }) => role !== "unreachable");
}

/**
 * A server's own response decides, as in `status`. Its Host object lags, and is not Ready while any other component starts,
 * so that counts only where no server can be reached directly.
 */
export function serverStates(
  names: readonly string[],
  members: readonly Member[],
  hosts: readonly Host[],
): ClusterState["servers"] {
  const isReachable = isAnyReachable(members);
  return names.map((name) => {
    const role = members.find((member) => member.name === name)?.role ?? "unreachable";
    const host = hosts.find((candidate) => candidate.name === name);
    const isVoter = (role === "unreachable" ? host?.memberRole : role) !== "learner";
    const isUp = isReachable ? role !== "unreachable" : host?.state === "Ready";
    return { name, zone: host?.zone ?? "", isVoter, isUp };
  });
}
