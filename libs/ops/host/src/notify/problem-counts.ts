// The problems of `status` for a scrape of /metrics/problems. Each scrape runs that command, so that a cluster without
// Prometheus pays nothing, and the supervisor keeps none of its memory.
import { text } from "node:stream/consumers";
import type { ClusterPaths } from "@triarch/host-files";
import type { Platform } from "@triarch/platform";
import { HttpFailure, ownProgram } from "@triarch/supervisor";

/** By code. */
export type ProblemCounts = Readonly<Record<string, number>>;

/** However often it is scraped, the command runs once in this time. */
const reuseMs = 10_000;
const commandTimeoutMs = 25_000;

export function problemCounter(platform: Platform, paths: ClusterPaths): () => Promise<ProblemCounts> {
  let last: { readonly counts: Promise<ProblemCounts>; endedAtMs: number } | undefined;
  return () => {
    if (last !== undefined && platform.clock.monotonicMs() - last.endedAtMs < reuseMs) return last.counts;
    const run = { counts: countProblems(platform, paths), endedAtMs: Infinity };
    const end = (): void => void (run.endedAtMs = platform.clock.monotonicMs());
    run.counts.then(end, end);
    return (last = run).counts;
  };
}

async function countProblems(platform: Platform, paths: ClusterPaths): Promise<ProblemCounts> {
  const [file, ...args] = ownProgram();
  const child = platform.programs.spawn(file, [...args, "status", "--data-dir", paths.root, "--output", "json"], {
    stdio: ["ignore", "pipe", "ignore"],
    timeout: commandTimeoutMs,
    killSignal: "SIGKILL",
  });
  const output = await text(child.on("error", () => undefined).stdout);
  if (output === "") throw new HttpFailure(503, "`triarch status` failed on this server");
  const { problemDetails } = JSON.parse(output) as { readonly problemDetails: readonly { readonly code: string }[] };
  return Object.fromEntries(
    Map.groupBy(problemDetails, ({ code }) => code)
      .entries()
      .map(([code, { length }]) => [code, length]),
  );
}
