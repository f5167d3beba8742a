import { once } from "node:events";
import colours from "picocolors";
import { clusterPaths, localVirtualIpError, settingsFromFlags, type ClusterPaths } from "@triarch/host-files";
import { settingsOf } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import { kubeconfigForCaller, startLocalCluster, type LocalClusterOptions, type RunningCluster } from "@triarch/host";
import { terminalProgress } from "../output/progress.ts";

export interface UpOptions extends Omit<LocalClusterOptions, "settings" | "logLevel"> {
  readonly detach?: boolean;
  readonly logLevel?: string;
  /** Accepted only to be rejected with a remedy. */
  readonly virtualIp?: string;
}

export async function upCommand(platform: Platform, options: UpOptions, signal: AbortSignal): Promise<number> {
  if (options.virtualIp !== undefined) throw localVirtualIpError();
  const progress = terminalProgress(platform);
  const settings = settingsFromFlags(options, settingsOf("up"));
  let cluster: RunningCluster | undefined;
  try {
    cluster = await startLocalCluster({ ...options, logLevel: options.logLevel, settings }, progress, signal, {
      platform,
    });
  } catch (error) {
    if (signal.aborted) return 130;
    throw error;
  }
  const paths = clusterPaths(options.dataDir);
  const kubeconfig = await kubeconfigForCaller(platform, paths);
  const steps = whatToTry({ ...paths, kubeconfig }, platform.process.env["npm_lifecycle_event"]);
  if (cluster === undefined) {
    platform.console.log(
      `This cluster is running already. See \`triarch status\`, stop it with \`triarch down\`.\n\n${steps}`,
    );
    return 0;
  }
  platform.console.log(`\n${steps}`);
  if (options.detach === true) {
    await cluster.detach();
    return 0;
  }
  platform.console.log(`\n${colours.dim("Ctrl-C stops everything; the data stays.")}`);
  if (!signal.aborted) await Promise.race([cluster.exited, once(signal, "abort")]);
  await progress.step("Stopping", () => cluster.stop());
  return 0;
}

/** @param npmScript the npm script that runs this command, if any */
export function whatToTry(paths: ClusterPaths, npmScript: string | undefined): string {
  // `npm run up` runs in a clone, where the command need not be installed.
  const triarch = npmScript === "up" ? "npx triarch" : "triarch";
  const lines = [
    [`export KUBECONFIG=${paths.kubeconfig}`, ""],
    ["kubectl get nodes,pods,services -o wide", "the cluster"],
    ["kubectl scale deployment hello --replicas 6", "work for the scheduler"],
    [`${triarch} status`, "members, leader, nodes"],
    [`${triarch} console`, "the same in a browser, with drills and backups"],
    [`${triarch} drill run leader-kill`, "kill the leader under load, measured"],
    [`. ${paths.etcdEnv} && etcdctl endpoint status -w table`, "the store"],
    [`${triarch} down`, "stop everything (--delete-data: also delete the data)"],
  ] as const;
  const shown = lines.map(([command, what]) =>
    `  ${command.padEnd(46)} ${what === "" ? "" : colours.dim(`# ${what}`)}`.trimEnd(),
  );
  return [`kubeconfig: ${paths.kubeconfig}`, "", "Try next:", ...shown].join("\n");
}
