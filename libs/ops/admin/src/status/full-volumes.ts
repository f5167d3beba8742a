// The claims that have nearly reached their enforced size, as their nodes report them. Pure.
import { bytesText } from "@triarch/reporting";
import { claimSubject, type StatusProblem } from "../cluster/problem.ts";
import type { ClaimFacts } from "../volumes/claim-facts.ts";

const linesMax = 50;

/** The last report of a node that is down still holds, because nothing writes to its volumes. */
export function fullVolumeProblems(claims: readonly ClaimFacts[]): readonly StatusProblem[] {
  const problems = claims.flatMap((facts): StatusProblem[] => {
    if (facts.kind === "foreign" || facts.fill === undefined) return [];
    const { claim, sizeBytes, fill } = facts;
    const [namespace, name] = claim.split("/");
    const limit = fill.resource === "bytes" ? `its ${bytesText(sizeBytes)}` : "the files that its size allows";
    const storage = `${Math.ceil((2 * sizeBytes) / 2 ** 20)}Mi`;
    const patch = JSON.stringify({ spec: { resources: { requests: { storage } } } });
    return [
      {
        code: "volumeNearlyFull",
        subject: claimSubject(claim),
        message: `claim ${claim} ${fill.percent >= 100 ? "is full, with all" : `uses ${fill.percent}%`} of ${limit}`,
        remedy: `delete files in it, or double its size with \`kubectl -n ${namespace} patch pvc ${name} -p '${patch}'\``,
      },
    ];
  });
  if (problems.length <= linesMax) return problems;
  const message = `${problems.length - linesMax} more claims are nearly full`;
  const remedy = "`triarch volume list` shows what each claim uses";
  return [...problems.slice(0, linesMax), { code: "volumeNearlyFull", subject: "volumes", message, remedy }];
}
