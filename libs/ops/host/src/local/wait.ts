// Waits for a cluster to come up. The unmet condition is shown as progress, and named in the error on a timeout.
import type { ClusterPaths } from "@triarch/host-files";
import type { HostReport } from "@triarch/plans";
import { messageOf, OperationError, type Step } from "@triarch/reporting";
import { pollUntil, type Platform } from "@triarch/platform";
import { HttpFailure, logTail, requireNoCrashLoop, SupervisorClient, type ProcessStatus } from "@triarch/supervisor";

const lookIntervalMs = 100;

export interface WaitOptions {
  readonly step: Step;
  readonly paths: ClusterPaths;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** The names, or name prefixes, of the processes whose logs explain a failure. */
  readonly processes: readonly string[];
}

/**
 * Polls `look` until it returns `{ done }`. A `{ missing }` result is shown as the step's detail.
 *
 * @throws OperationError with the unmet condition, the logs to read, and the end of the most relevant one
 */
export async function waitFor<T>(
  platform: Platform,
  options: WaitOptions,
  look: () => Promise<{ readonly done: T } | { readonly missing: string }>,
): Promise<T> {
  let missing = "nothing was seen yet";
  const found = await pollUntil(platform, { ...options, intervalMs: lookIntervalMs }, async () => {
    try {
      const seen = await look();
      if ("done" in seen) return seen;
      missing = seen.missing;
    } catch (error) {
      if (error instanceof OperationError && !(error instanceof HttpFailure)) throw error;
      missing = messageOf(error);
    }
    options.step.detail(missing);
    await requireNoCrashLoop(await concernedProcesses(platform, options), { platform });
    return undefined;
  });
  if (found !== undefined) return found.done;
  throw await failureOf(platform, options, missing);
}

/**
 * Waits until the reconciler reports these hosts as ready.
 * @throws OperationError at once if one cannot become ready, such as a server without a store and without a quorum
 */
export function waitForHosts(
  platform: Platform,
  options: WaitOptions,
  names: readonly string[],
): Promise<readonly HostReport[]> {
  return waitFor(platform, options, async () => {
    const all = await new SupervisorClient(options.paths, { platform }).call<readonly HostReport[]>("hosts");
    const servers = all.filter(({ role }) => role === "server");
    const isHopeless =
      all.length >= names.length &&
      servers.filter(({ state }) => state.kind === "blocked").length * 2 >= servers.length;
    for (const { state } of all.filter(({ name }) => names.includes(name))) {
      if (state.kind === "refused" || (state.kind === "blocked" && state.code === "storeMissing" && isHopeless)) {
        throw new OperationError(state.code, state.message, { remedy: state.remedy });
      }
    }
    for (const name of names) {
      const { state, problems = [] } = all.find((report) => report.name === name) ?? {};
      if (state?.kind !== "ready") return { missing: `${name}: ${problems[0] ?? state?.message ?? "starting"}` };
    }
    return { done: all.filter(({ name }) => names.includes(name)) };
  });
}

async function concernedProcesses(
  platform: Platform,
  { paths, processes }: WaitOptions,
): Promise<readonly ProcessStatus[]> {
  const statuses = (await new SupervisorClient(paths, { platform }).status()) ?? [];
  return statuses.filter(({ name }) => processes.some((prefix) => name.startsWith(prefix)));
}

async function failureOf(platform: Platform, options: WaitOptions, missing: string): Promise<OperationError> {
  const concerned = await concernedProcesses(platform, options);
  const worst =
    concerned.find((status) => status.state !== "running") ??
    concerned.find((status) => status.restarts > 0) ??
    concerned[0];
  const lines = [`timed out after ${options.timeoutMs / 1000} s: ${missing}`];
  for (const status of concerned.filter((status) => status.state !== "running" || status.restarts > 0)) {
    lines.push(
      `${status.name}: ${status.state}, restarted ${status.restarts} times, last exit: ${status.lastExit ?? "-"}`,
    );
  }
  if (worst !== undefined) {
    lines.push(
      `the end of ${worst.logFile}:`,
      ...(await logTail(worst.logFile, { platform })).map((line) => `  ${line}`),
    );
  }
  return new OperationError("timeout", lines.join("\n"), {
    remedy: `read the logs in ${options.paths.logs}`,
  });
}
