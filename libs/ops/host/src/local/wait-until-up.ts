// Waits until a local cluster can be used, and reports each stage.
import { connectWith } from "@triarch/cluster-api";
import type { Lease } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import type { ClusterPaths, ClusterSpec } from "@triarch/host-files";
import type { Progress, Step } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { isInRun } from "../machine/this-run.ts";
import { applyExample, exampleAddress, exampleState, requestExample } from "./example.ts";
import { storeAllowanceMs } from "./store-allowance.ts";
import { waitFor, waitForHosts, type WaitOptions } from "./wait.ts";

const stepTimeoutMs = 90_000;

export interface StartingCluster {
  readonly spec: ClusterSpec;
  readonly paths: ClusterPaths;
  readonly progress: Progress;
  readonly signal: AbortSignal;
  readonly startedAtMs: number;
}

export async function waitUntilUp(platform: Platform, cluster: StartingCluster, withExample: boolean): Promise<void> {
  const { spec, paths, progress } = cluster;
  const [servers, workers] = [spec.masters.map(({ name }) => name), spec.workers.map(({ name }) => name)];
  const timeoutMs = stepTimeoutMs + (await storeAllowanceMs(platform, spec, paths));
  await progress.step(
    counted(servers, "server"),
    (step) => waitForHosts(platform, { ...waitOptions(cluster, step, servers), timeoutMs }, servers),
    (reports) =>
      reports
        .filter(({ memberRole }) => memberRole === "leader")
        .map(({ name }) => `${name} leads`)
        .join(),
  );
  const client = await connectWith(paths.kubeconfig, "triarch-up", { requestTimeoutMs: 5_000, platform });
  try {
    await progress.step(
      "Scheduler and controller manager",
      (step) =>
        waitFor(platform, waitOptions(cluster, step, ["scheduler", "controller-manager"]), () =>
          leaseHolders(platform, client, cluster),
        ),
      (holders) => holders.map((holder) => `${holder.split("_")[0]} leads`).join(", "),
    );
    await progress.step(
      counted(workers, "agent"),
      (step) => waitForHosts(platform, waitOptions(cluster, step, workers), workers),
      () => `ready, ${spec.runtime} runtime`,
    );
    if (withExample && workers.length > 0) await startExample(platform, cluster, client);
  } finally {
    await client.close();
  }
}

function counted(hosts: readonly string[], role: "server" | "agent"): string {
  return `${hosts.length} ${role}${hosts.length === 1 ? "" : "s"}`;
}

function waitOptions({ paths, signal }: StartingCluster, step: Step, processes: readonly string[]): WaitOptions {
  return { step, paths, signal, processes, timeoutMs: stepTimeoutMs };
}

async function leaseHolders(
  platform: Platform,
  client: KubeClient,
  { startedAtMs }: StartingCluster,
): Promise<{ done: string[] } | { missing: string }> {
  const { items } = await client.list<Lease>(resourceRefs.leases, { namespace: "kube-system" });
  const holders: string[] = [];
  for (const name of ["kube-scheduler", "kube-controller-manager"]) {
    const { renewTime, holderIdentity = "" } = items.find(({ metadata }) => metadata?.name === name)?.spec ?? {};
    if (!isInRun(renewTime, { startedAtMs, nowMs: platform.clock.nowMs() }))
      return { missing: `${name} has no leader` };
    holders.push(holderIdentity);
  }
  return { done: holders };
}

async function startExample(platform: Platform, cluster: StartingCluster, client: KubeClient): Promise<void> {
  const { spec, progress, startedAtMs } = cluster;
  await progress.step(
    "Example: deployment/hello",
    async (step) => {
      await applyExample(client, spec.runtime);
      return waitFor(platform, waitOptions(cluster, step, ["w", "scheduler", "controller-manager"]), async () => {
        const state = await exampleState(platform, client, {
          workers: spec.workers.map(({ name }) => name),
          startedAtMs,
        });
        return state.available < state.wanted
          ? { missing: `${state.available} of ${state.wanted} replicas available` }
          : { done: state };
      });
    },
    (state) => `${state.available} replicas available`,
  );
  if (spec.runtime === "hollow") {
    progress.note("hollow containers serve nothing: the example's Service is not tested");
    return;
  }
  await progress.step(
    "Example: service/hello",
    (step) =>
      waitFor(platform, waitOptions(cluster, step, ["host-proxy", "w"]), async () => {
        const clusterIp = await exampleAddress(client);
        return { done: `http://${clusterIp}/ says "${await requestExample(clusterIp, { platform })}"` };
      }),
    (text) => text,
  );
}
