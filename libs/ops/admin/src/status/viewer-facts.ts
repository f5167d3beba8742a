// The facts of `status` for a user who has only the API. Stored objects lag behind a server that has just frozen, so each
// server is also probed.
import type { BackupStatus } from "@triarch/cluster-api";
import { messageOf } from "@triarch/reporting";
import type { NamedHostStatus } from "../cluster/objects.ts";
import type { StatusProblem } from "../cluster/problem.ts";
import type { Viewer } from "../cluster/viewer.ts";
import { readApiStatus, type ApiStatus } from "./api-status.ts";
import type { MemberStatus } from "./members.ts";

/** It covers an election, so a lost quorum is not reported for one slow response. */
const readTimeoutMs = 7_000;
const administratorsOnly = [
  "the store's revisions and alarms",
  "the servers' keys",
  "the backups' age and destinations",
];

export interface ViewerFacts {
  /** Undefined if the API does not serve. */
  readonly api: ApiStatus | undefined;
  /** Empty if they are unknown. */
  readonly members: readonly MemberStatus[];
  readonly problems: readonly StatusProblem[];
  readonly unknown: readonly string[];
}

export async function readViewerFacts(viewer: Viewer): Promise<ViewerFacts> {
  const client = await viewer.connect("triarch-status", readTimeoutMs);
  let api: ApiStatus;
  try {
    api = await readApiStatus(viewer.platform, client).finally(() => client.close());
  } catch (error) {
    return unavailable(`cannot read from the API: ${messageOf(error)}`);
  }
  const voters = api.servers ?? [];
  // A server authorizes from its cache, so it forbids a read even without a quorum.
  if (
    api.servers === undefined &&
    (await viewer.statusCodeOf("/readyz")) !== 200 &&
    (await viewer.statusCodeOf("/readyz")) !== 200
  )
    return unavailable("no server of the kubeconfig is ready");
  const members = await probeMembers(viewer, voters);
  const stored = members.length > 0 ? [] : voters.filter(({ state }) => state === "Unreachable").map(storedOutage);
  return {
    api,
    members,
    problems: [...stored, ...backupProblems(api.backup)],
    unknown: [...(members.length > 0 ? [] : ["whether each server responds"]), ...administratorsOnly],
  };
}

function unavailable(message: string): ViewerFacts {
  const remedy = "the quorum may be lost; `triarch status` on a server has the cause";
  const problems = [{ code: "member", subject: "quorum", message, remedy } as const];
  return { api: undefined, members: [], problems, unknown: ["everything else"] };
}

/** @returns none if no server can be reached directly, as from behind a load balancer */
export async function probeMembers(
  viewer: Viewer,
  servers: readonly NamedHostStatus[],
): Promise<readonly MemberStatus[]> {
  if (servers.some(({ apiUrl, state }) => apiUrl === undefined && state !== "Unreachable")) return [];
  const probe = async ({ name, apiUrl = "", memberRole, state }: NamedHostStatus): Promise<MemberStatus> => {
    const statusCode = apiUrl === "" ? undefined : await viewer.statusCodeOf("/readyz", apiUrl);
    const roles = { leader: "leader", voter: "follower", learner: "learner", none: "unreachable" } as const;
    const role = statusCode === 200 && state !== "Unreachable" ? roles[memberRole ?? "none"] : "unreachable";
    const error = statusCode === undefined ? "its API does not respond" : "it is not ready";
    const unknown = { id: "", storeId: "", pid: null, term: 0, revision: 0, appliedIndex: 0, lag: 0, etcdUrl: "" };
    return { name, role, apiUrl, errors: role === "unreachable" ? [error] : [], ...unknown };
  };
  const members = await Promise.all(servers.map(probe));
  return members.every(({ role }) => role === "unreachable") ? [] : members;
}

function storedOutage({ name }: NamedHostStatus): StatusProblem {
  return { code: "member", subject: `machine/${name}`, message: `${name} is unreachable, as the leader reports` };
}

function backupProblems({ error, lastDrill }: Partial<BackupStatus> = {}): readonly StatusProblem[] {
  const [subject, remedy] = ["backups", "`triarch status` on a server has the remedy"] as const;
  const problems: StatusProblem[] = [];
  if (error) problems.push({ code: "backupFailed", subject, message: `the backups are failing: ${error}`, remedy });
  if (lastDrill?.passed === false) {
    const message = `the restore drill of ${lastDrill.time} failed: ${lastDrill.detail}`;
    problems.push({ code: "drillFailed", subject, message, remedy });
  }
  return problems;
}
