// Attributes a symptom on one machine to the failure of another, so that one failure has one subject. Pure.
import { isAdmitted } from "@triarch/plans";
import type { ProblemSubject, StatusProblem } from "../cluster/problem.ts";
import type { StatusFacts } from "./facts.ts";

/** The machines that do not respond, are not ready or are in maintenance, sorted. Each has a problem of its own. */
export function absentMachines({ members, api }: Pick<StatusFacts, "members" | "api">): readonly string[] {
  const hasLeader = members.some(({ role }) => role === "leader");
  const absent = [
    ...members.filter(({ role }) => hasLeader && role === "unreachable"),
    ...(api?.nodes ?? []).filter(({ ready }) => !ready),
    ...(api?.lifecycle?.maintenance?.hosts ?? []).filter(isAdmitted),
  ];
  return [...new Set(absent.map(({ name }) => name))].sort();
}

/** The machines whose disk is full. Whatever they write fails too, such as points, standbys and snapshots. */
export function fullMachines({ api }: Pick<StatusFacts, "api">): readonly string[] {
  const pressed = (api?.nodes ?? []).filter(({ pressures = [] }) => pressures.includes("DiskPressure"));
  const withFullPool = (api?.claimListing?.claims ?? []).flatMap((facts) =>
    facts.kind !== "foreign" && facts.problems.some(({ code }) => code === "poolFull") ? facts.node : [],
  );
  return [...new Set([...pressed.map(({ name }) => name), ...withFullPool])];
}

/** For a symptom that any absent machine explains. @returns undefined if none is absent */
export function absenceSubject([first]: readonly string[]): ProblemSubject | undefined {
  return first === undefined ? undefined : `machine/${first}`;
}

/** Without a quorum the components of the surviving hosts fail too, and no server may hold the virtual IP. */
const symptomsOfQuorum: ReadonlySet<StatusProblem["code"]> = new Set([
  "member",
  "processExited",
  "hostFailing",
  "virtualIp",
]);

export function attributeToQuorum(problems: readonly StatusProblem[]): readonly StatusProblem[] {
  if (!problems.some(({ subject }) => subject === "quorum")) return problems;
  return problems.map((problem) => (symptomsOfQuorum.has(problem.code) ? { ...problem, subject: "quorum" } : problem));
}
