// A Node is Ready without kube-proxy, but then no Service works on it.
import { OperationError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import {
  requestJson,
  requireNoCrashLoop,
  socketPath,
  SupervisorClient,
  type SupervisorPaths,
} from "@triarch/supervisor";
import { check, type Check } from "./check.ts";

interface Failure {
  readonly name: string;
  readonly problem: string;
}

interface Readiness {
  readonly failures?: readonly Failure[];
  readonly checkCount?: number;
}

const pollMs = 250;
const startTimeoutMs = 60_000;
/** For the other checks, once the rules are there. */
const settleMs = 5_000;

export function isProxy({ name }: { readonly name: string }): boolean {
  return name.endsWith("proxy");
}

/** The failed checks of a component's /readyz. @returns undefined if it does not respond, or has no checks yet */
export async function readinessFailures(platform: Platform, socket: string): Promise<readonly Failure[] | undefined> {
  const options = { socketPath: socket, timeoutMs: 500 };
  try {
    const readiness = await requestJson<Readiness>("http://component/readyz", options, {
      platform,
    });
    if (readiness.checkCount === 0) return undefined;
    return (readiness.failures ?? []).filter(({ name }) => name !== "informer-sync");
  } catch {
    return undefined;
  }
}

/** @returns only findings */
export async function checkProxy(
  platform: Platform,
  paths: SupervisorPaths,
  proxy: { readonly name: string; readonly logFile: string },
): Promise<readonly Check[]> {
  const failures = (await readinessFailures(platform, socketPath(platform, paths, proxy.name))) ?? [];
  return failures.map(({ name, problem }) => check(`${proxy.name} ${name}`, false, problem, `see ${proxy.logFile}`));
}

/**
 * Waits until the host's kube-proxy, if it has one, has written its rules.
 * @returns what else it fails at, which may be another host's fault
 * @throws OperationError "crashLoop" | "notRunning" | "timeout"
 */
export async function awaitProxy(
  platform: Platform,
  paths: SupervisorPaths,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const { clock, timers } = platform;
  let deadlineMs = clock.monotonicMs() + startTimeoutMs;
  for (;;) {
    const processes = await new SupervisorClient(paths, { platform }).status();
    if (processes === undefined)
      throw new OperationError("notRunning", "the host was ready, and no longer responds", {
        remedy: "run `triarch doctor`",
      });
    const proxy = processes.find(isProxy);
    if (proxy === undefined) return [];
    await requireNoCrashLoop([proxy], { platform });
    const failures = await readinessFailures(platform, socketPath(platform, paths, proxy.name));
    if (failures?.length === 0) return [];
    const obstacle =
      failures === undefined ? "it does not respond" : failures.find(({ name }) => name === "rules")?.problem;
    if (obstacle === undefined) deadlineMs = Math.min(deadlineMs, clock.monotonicMs() + settleMs);
    if (clock.monotonicMs() >= deadlineMs) {
      if (obstacle === undefined)
        return (failures ?? []).map(({ name, problem }) => `${proxy.name} fails its ${name} check: ${problem}`);
      throw new OperationError("timeout", `the host runs, but ${proxy.name} has written no rules: ${obstacle}`, {
        remedy: `it keeps trying; run \`triarch doctor\`, and see ${proxy.logFile}`,
      });
    }
    await timers.sleep(pollMs, { signal });
  }
}
