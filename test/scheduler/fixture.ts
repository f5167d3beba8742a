// A real API server, and schedulers in this process whose binding requests a test can disturb.
import type { Pod, PodSpec } from "@triarch/apimachinery";
import { seededRng, systemClock, systemTimers } from "@triarch/base";
import { type KubeClient, kubeClientFromFile, resourceRefs } from "@triarch/client";
import { systemPlatform } from "@triarch/platform";
import { defaultProfile } from "@triarch/scheduling";
import { Registry, silentLogger } from "@triarch/telemetry";
import { FakeClock } from "@triarch/test-support";
import { Scheduler } from "../../apps/scheduler/src/scheduler.ts";
import { until } from "../support/until.ts";
import { startTestApiServer } from "../../apps/triarch/src/testing/index.ts";

export const server = await startTestApiServer();
export const client = await kubeClientFromFile(
  server.kubeconfigFile,
  {
    clock: systemClock,
    rng: seededRng(1),
    userAgent: "test",
  },
  { platform: systemPlatform },
);

/** The key of an object in the default namespace. */
export const named = (name: string) => ({ namespace: "default", name });

/** `skipped` is added to the scheduler's clock. Its periodic work runs 50 times as often as usual. */
export function startScheduler(
  createSubresource: KubeClient["createSubresource"] = client.createSubresource.bind(client),
  overrides: Partial<KubeClient> = {},
) {
  const stop = new AbortController();
  const skipped = new FakeClock();
  const running = new Scheduler(systemPlatform, {
    client: { ...client, createSubresource, ...overrides },
    profiles: [defaultProfile],
    backoff: { initialMs: 20, maxMs: 100 },
    clock: { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + skipped.monotonicMs() },
    timers: { ...systemTimers, every: (intervalMs, run) => systemTimers.every(intervalMs / 50, run) },
    rng: seededRng(2),
    logger: silentLogger,
    registry: new Registry(),
    signal: stop.signal,
  }).run();
  return {
    skipped,
    async [Symbol.asyncDispose]() {
      stop.abort();
      await running;
    },
  };
}

/** Pods select the nodes whose names have the same first word as theirs, which keeps the tests apart. */
const groupOf = (name: string) => ({ group: name.split("-")[0] ?? "" });

export async function addNode(name: string, cpus: number): Promise<void> {
  const metadata = { name, labels: { ...groupOf(name), host: name } };
  await client.create(resourceRefs.nodes, { metadata, status: { capacity: { cpu: String(cpus), pods: "110" } } });
}

/** The pod requests one CPU. */
export async function addPod(name: string, spec: Partial<PodSpec> = {}): Promise<void> {
  const containers = [{ name: "c", image: "pause:1", resources: { requests: { cpu: "1" } } }];
  await client.create<Pod>(resourceRefs.pods, {
    metadata: { ...named(name), labels: groupOf(name) },
    spec: { containers, nodeSelector: groupOf(name), tolerations: [{ operator: "Exists" }], ...spec },
  });
}

export function untilPod<T>(name: string, read: (pod: Pod) => T | undefined): Promise<T> {
  return until(`pod ${name}: ${String(read)}`, 60_000, async () =>
    read(await client.get<Pod>(resourceRefs.pods, named(name))),
  );
}

export const boundNode = (name: string) => untilPod(name, (pod) => pod.spec?.nodeName);

export const pendingWith = (name: string, text: string) =>
  untilPod(name, (pod) => pod.status?.conditions?.find(({ message }) => message?.includes(text)));
