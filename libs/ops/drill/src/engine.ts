// Runs one scenario: check the cluster, start load, inject, heal, verify, clean up. Whatever fails, faults are removed,
// the load stops and the evidence so far is returned.
import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import type { ClusterConnection } from "@triarch/cluster-api";
import { isReady, type Namespace, type Node, type Pod } from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { isLoopback } from "@triarch/host-files";
import { addressOf, virtualIpUrl } from "@triarch/plans";
import { messageOf, type Progress } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import { requestExample } from "@triarch/host";
import { ApiLoad } from "./api-load.ts";
import { succeeded, type Evidence } from "./evidence.ts";
import type { Machines } from "./machines.ts";
import { MemberObserver } from "./members.ts";
import { unmetRequirement } from "./requirements.ts";
import { RunningDrill, until, type DrillParts } from "./running-drill.ts";
import type { Scenario } from "./scenario.ts";
import { isOwnAddress } from "./server-loss.ts";
import { Traffic } from "./traffic.ts";
import { probeOnce } from "./url-probe.ts";
import { Workload } from "./workload.ts";

export const defaultDeadlineMs = 280_000;
const warmUpMs = 1_500;
const coolDownMs = 1_000;
const namespacePrefix = "triarch-drill-";

export interface EngineOptions {
  readonly access: ClusterConnection;
  readonly machines: Machines;
  readonly clock: Clock;
  readonly progress: Progress;
  /** The minimum duration of a fault. */
  readonly holdMs: number;
  /** Receives the evidence at the start. The object is filled in as the drill proceeds. */
  readonly observe?: ((scenario: Scenario, evidence: Evidence) => void) | undefined;
  readonly signal: AbortSignal;
}

interface Run extends DrillParts, EngineOptions {
  readonly scenario: Scenario;
  readonly cleanUp: AsyncDisposableStack;
}

export async function runDrill(scenario: Scenario, options: EngineOptions): Promise<Evidence> {
  const { access, clock } = options;
  const { servers } = access;
  const { deadlineMs = defaultDeadlineMs } = scenario;
  const cluster = { id: access.clusterId, members: servers.map(({ name }) => name) };
  const evidence: Evidence = { cluster, startedAtMs: clock.nowMs(), endedAtMs: 0, faults: [], errors: [] };
  options.observe?.(scenario, evidence);
  const recordError = (error: unknown): void => void evidence.errors.push(messageOf(error));
  const cleanUp = new AsyncDisposableStack();
  const deadline = new AbortController();
  cleanUp.use(setTimeout(() => deadline.abort(new Error(`the drill exceeded ${deadlineMs / 1000} s`)), deadlineMs));
  const signal = AbortSignal.any([options.signal, deadline.signal]);
  try {
    const client = cleanUp.adopt(await access.connect("triarch-drill"), (opened) => opened.close());
    const members = cleanUp.adopt(new MemberObserver(access, clock), (opened) => opened.close());
    evidence.roles = members.changes;
    const namespace = `${namespacePrefix}${randomUUID().slice(0, 8)}`;
    const workload = new Workload(client, namespace, { isPlain: scenario.hasPlainWorkload === true });
    await runSteps({ ...options, scenario, servers, client, members, workload, namespace, evidence, cleanUp, signal });
  } catch (error) {
    recordError(signal.aborted ? signal.reason : error);
  }
  await cleanUp.disposeAsync().catch(recordError);
  evidence.endedAtMs = clock.nowMs();
  return evidence;
}

async function runSteps(run: Run): Promise<void> {
  const { scenario, client, members, evidence, progress } = run;
  evidence.skipped = await unmetRequirement(scenario.needs, run);
  if (evidence.skipped !== undefined) return progress.note(`${scenario.name} skipped: ${evidence.skipped}`);
  // One more fault could cost an already degraded cluster its quorum.
  const leader = await until(
    run,
    "a healthy cluster; no fault was injected",
    async () => (await members.allReady()) && members.withRole("leader")[0],
  );
  const nodes = (await client.list<Node>(resourceRefs.nodes)).items.filter(isReady);
  evidence.leaderBefore = leader.name;
  const load = await progress.step("Starting workload and traffic", () => startTraffic(run, nodes));
  const before = await census(run);
  const probe = (sinceMs: number) => probeControlPlane(run, load, nodes, sinceMs);
  const drill = run.cleanUp.adopt(new RunningDrill(run, leader, probe), (running) => running.removeFaults());
  await progress.step(`Injecting ${scenario.name}`, async () => {
    await scenario.run(drill);
    const faultAtMs = drill.faultAtMs;
    if (!scenario.outage) await drill.awaitControllers();
    await delay(Math.max(0, (faultAtMs ?? 0) + run.holdMs - run.clock.nowMs()), undefined, { signal: run.signal });
  });
  await progress.step("Healing", async () => {
    const healedAtMs = run.clock.nowMs();
    await drill.heal();
    if (scenario.outage) await probe(healedAtMs);
    if (nodes.length > 0) await until(run, "the new pod to be ready", () => run.workload.all(isReady));
    await delay(coolDownMs);
  });
  await progress.step("Verifying", () => verify(run, load, drill, before));
}

async function startTraffic(run: Run, nodes: readonly Node[]): Promise<ApiLoad> {
  const { client, clock, namespace: name, workload, evidence, cleanUp } = run;
  // The cluster may enforce a stricter level by default.
  const labels = { "pod-security.kubernetes.io/enforce": "privileged" };
  await client.create<Namespace>(resourceRefs.namespaces, { metadata: { name, labels } });
  cleanUp.defer(() => deleteNamespace(run));
  if (nodes.length > 0) {
    const serves = nodes.every((node) => node.status?.nodeInfo?.containerRuntimeVersion.startsWith("hollow") === false);
    const address = await workload.create(serves);
    await until(run, "the drill's pods to be ready; is a node schedulable?", () => workload.all(isReady));
    const isInside = isOnCluster(run, nodes);
    if (serves && !isInside)
      run.progress.note("Service requests are measured only if the drill runs on a host of the cluster");
    if (serves && isInside) {
      await until(run, "the drill's Service", () => requestExample(address, { platform: systemPlatform }));
      evidence.service = cleanUp.adopt(
        new Traffic(clock, 100, () => requestExample(address, { platform: systemPlatform })),
        (traffic) => traffic.stop(),
      ).samples;
    }
  }
  const load = cleanUp.adopt(await ApiLoad.start(await loadClient(run), clock, name, client), (started) =>
    started.close(),
  );
  await startProbes(run);
  evidence.writes = load.writes.samples;
  evidence.reads = load.reads.samples;
  evidence.history = load.history;
  evidence.watched = load.watched;
  await delay(warmUpMs);
  return load;
}

/** Only the cluster's own machines have routes to its Services. */
function isOnCluster({ access, servers }: Run, nodes: readonly Node[]): boolean {
  const addresses = [
    ...servers.map(({ apiUrl }) => addressOf(apiUrl)),
    ...nodes.flatMap(({ status }) => status?.addresses?.map(({ address }) => address) ?? []),
  ];
  return access.target.kubeconfig === undefined || addresses.some((ip) => isLoopback(ip) || isOwnAddress(ip));
}

async function startProbes({ scenario: { probes = [] }, clock, evidence, cleanUp, signal }: Run): Promise<void> {
  if (probes.length === 0) return;
  for (const probe of probes)
    await until(
      { clock, signal },
      `probe ${probe.name} to pass; no fault was injected`,
      () => probeOnce(probe),
      10_000,
    );
  evidence.probes = probes.map((probe) => {
    const traffic = new Traffic(clock, probe.intervalMs, () => probeOnce(probe));
    cleanUp.defer(() => traffic.stop());
    return { probe, samples: traffic.samples };
  });
}

/** A client that knows only the virtual IP sees what kubectl sees. */
async function loadClient({ scenario, access, client, cleanUp }: Run): Promise<KubeClient> {
  const url = virtualIpUrl(access.settings);
  if (!scenario.losesServers || url === undefined) return client;
  const direct = cleanUp.adopt(await access.connect("triarch-drill"), (opened) => opened.close());
  direct.setServers([url]);
  return direct;
}

/** Waits for a write, and for a new replica to be created and scheduled. */
async function probeControlPlane(run: Run, load: ApiLoad, nodes: readonly Node[], sinceMs: number): Promise<void> {
  await until(run, "an acknowledged write", () =>
    load.writes.samples.some((write) => succeeded(write) && write.startMs > sinceMs),
  );
  if (nodes.length === 0) return;
  await until(run, "the Deployment to be scaled", () => run.workload.grow().then(() => true));
  await until(run, "a new pod to be scheduled", () => run.workload.all((pod) => pod.spec?.nodeName !== undefined));
  run.evidence.controllersActMs = run.clock.nowMs() - sinceMs;
}

interface Census {
  readonly runs: Readonly<Record<string, string>>;
  readonly pods: readonly Pod[];
}

/** Only the drill's own pods count: other workloads may restart or scale for reasons of their own. */
async function census({ machines, workload }: Run): Promise<Census> {
  return { runs: (await machines.state()).runs, pods: await workload.pods() };
}

async function verify(run: Run, load: ApiLoad, { targets, destroyed }: RunningDrill, before: Census): Promise<void> {
  const { evidence, machines, members } = run;
  await load.stop();
  const stored = await load.stored();
  // Events that are still missing after this wait are reported as watch gaps.
  await until(run, "the watch", () => load.watched.length >= stored.length, 10_000).catch(() => undefined);
  evidence.stored = stored;
  evidence.leaderAfter ??= members.withRole("leader")[0]?.name ?? "";
  const after = await census(run);
  const targeted = new Set(targets.map((target) => machines.processOf(target)));
  // A worker's other processes are named after it, and are deleted with it.
  const wasDestroyed = (name: string): boolean =>
    after.runs[name] === undefined && [...destroyed].some((node) => name.includes(node));
  evidence.restarted = Object.keys(before.runs).filter(
    (name) => !targeted.has(name) && !wasDestroyed(name) && after.runs[name] !== before.runs[name],
  );
  const containerOf = (pod: Pod): string | undefined => pod.status?.containerStatuses?.[0]?.containerID;
  evidence.disturbedPods = before.pods
    .filter((pod) => !targeted.has(machines.processOf({ component: "kubelet", owner: pod.spec?.nodeName ?? "" })))
    .filter((pod) => !after.pods.map(containerOf).includes(containerOf(pod)))
    .map((pod) => `pod ${pod.metadata?.name} was restarted or replaced`);
}

/** Waits until it is gone, so that the deletion does not load the next drill; an interrupted drill does not wait. */
async function deleteNamespace(run: Run): Promise<void> {
  const { client, namespace: name, signal } = run;
  await client.delete(resourceRefs.namespaces, { name });
  if (signal.aborted) return;
  const gone = async (): Promise<boolean> =>
    (await client.list(resourceRefs.namespaces, { fieldSelector: `metadata.name=${name}` })).items.length === 0;
  await until(run, `namespace ${name} to be deleted`, gone);
}
