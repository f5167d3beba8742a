// The saved runs of the published set, and the conditions under which they may be published.
import { isCurrentPeer } from "../peer-programs.ts";
import { parts, publishedSet, type Part, type PublishedPart } from "./published-set.ts";
import { fileOf, hasPeer, readRuns, runsMax, type SavedRun } from "./saved-runs.ts";

export type Results = (part: Part) => readonly SavedRun[];

export const savedResults: Results = (part) => readRuns(fileOf(publishedSet[part]));

/** Each names a part, and why it must be measured again. */
export function resultProblems(results: Results, packageVersion: string): string[] {
  const release = releaseToPublish(results, packageVersion);
  return parts.flatMap((part) => {
    const wanted = isNewIn(part, packageVersion) ? minorRelease(packageVersion) : release;
    const problem = problemOf(publishedSet[part], results(part), wanted);
    return problem === undefined ? [] : [`${problem}; run: npm run bench -- published ${part}`];
  });
}

function problemOf({ runsOnce }: PublishedPart, runs: readonly SavedRun[], release: string): string | undefined {
  if (runs.length === 0) return "there is no saved run";
  const stale = runs.find(({ version }) => minorRelease(version) !== release);
  if (stale !== undefined) return `a run is of ${stale.version}, not of ${release}`;
  const otherPeer = runs.flatMap(({ peers }) => peers).find((peer) => !isCurrentPeer(peer));
  if (otherPeer !== undefined) return `${otherPeer} is not the version that build-peers builds`;
  if (runsOnce !== true && runs.some(hasPeer) && runs.length < runsMax)
    return `a ratio needs ${runsMax} runs, not ${runs.length}`;
  return undefined;
}

/**
 * The package's minor release. A development version keeps the figures of an earlier one until a part has been measured
 * again, so a version bump needs no measurement, and a release does.
 */
function releaseToPublish(results: Results, packageVersion: string): string {
  if (!packageVersion.includes("-")) return minorRelease(packageVersion);
  const order = new Intl.Collator("en", { numeric: true }).compare;
  const own = minorRelease(packageVersion);
  const measured = parts
    .filter((part) => !isNewIn(part, packageVersion))
    .flatMap(results)
    .map(({ version }) => minorRelease(version));
  return measured.toSorted(order).findLast((release) => order(release, own) <= 0) ?? own;
}

function isNewIn(part: Part, packageVersion: string): boolean {
  const { since }: PublishedPart = publishedSet[part];
  return since === minorRelease(packageVersion);
}

function minorRelease(version: string): string {
  return version.split(".", 2).join(".");
}
