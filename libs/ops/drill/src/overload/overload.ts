// The scenario `overload`: it measures how many patches the cluster can serve, and then sends five times as many. The
// flood comes from a service account, as a tenant's would, because flow control never throttles administrators.
import { setTimeout as delay } from "node:timers/promises";
import type { Lease, Node } from "@triarch/apimachinery";
import { utf8Text } from "@triarch/base";
import { resourceRefs } from "@triarch/client";
import { connectEtcd } from "@triarch/etcd-grpc";
import { systemPlatform } from "@triarch/platform";
import { get } from "../members.ts";
import type { Drill, Scenario } from "../scenario.ts";
import { overloadChecks, overloadFactor, type ClusterState } from "./checks.ts";
import { flood, type FloodTarget } from "./flood.ts";

const warmUpMs = 20_000;
const peakMs = 15_000;
const overloadMs = 120_000;
const memoryPeriodMs = 10_000;
/** A prime, so that the flood's writes reach every object. */
const objectCount = 101;
/** Large objects make a request cost the cluster far more than the client, which may share its processors. */
const containersPerObject = 20;
const variablesPerContainer = 15;
const account = "overload";

export const overload: Scenario = {
  name: "overload",
  description: "send five times the requests that the cluster can serve, for two minutes",
  needs: [],
  onlyByName: true,
  deadlineMs: 600_000,
  run: async (drill) => {
    const target = await prepareTarget(drill);
    await flood({ ...target, durationMs: warmUpMs }, drill.signal);
    const peak = await flood({ ...target, durationMs: peakMs }, drill.signal);
    if (peak.served === 0)
      throw new Error(`no request succeeded before the overload: ${JSON.stringify(peak.failures)}`);
    const peakPerSecond = (peak.served * 1_000) / peakMs;
    const before = await readState(drill);
    const order = { ...target, durationMs: overloadMs, perSecond: overloadFactor * peakPerSecond };
    const [result, memoryGrowthBytes] = await drill.during("overload", () =>
      withMemoryGrowth(drill, () => flood(order, drill.signal)),
    );
    const after = await readState(drill);
    drill.addChecks(
      overloadChecks({ peakPerSecond, durationMs: overloadMs, result, before, after, memoryGrowthBytes }),
    );
  },
};

/** Creates the objects to patch, and an account that may do nothing else. Both go with the drill's namespace. */
async function prepareTarget(drill: Drill): Promise<FloodTarget> {
  const { client, namespace, servers, access } = drill;
  const post = async (path: string, body: object): Promise<unknown> => {
    const response = await client.raw({ method: "POST", path, body });
    const text = utf8Text(response.body);
    if (response.statusCode !== 201) throw new Error(`POST ${path} returned ${response.statusCode}: ${text}`);
    return JSON.parse(text);
  };
  const metadata = { name: account };
  const accounts = `/api/v1/namespaces/${namespace}/serviceaccounts`;
  const rbac = `/apis/rbac.authorization.k8s.io/v1/namespaces/${namespace}`;
  await post(accounts, { metadata });
  await post(`${rbac}/roles`, {
    metadata,
    rules: [{ apiGroups: [""], resources: ["podtemplates"], verbs: ["patch"] }],
  });
  await post(`${rbac}/rolebindings`, {
    metadata,
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "Role", name: account },
    subjects: [{ kind: "ServiceAccount", namespace, name: account }],
  });
  const templates = `/api/v1/namespaces/${namespace}/podtemplates`;
  const names = Array.from({ length: objectCount }, (_, i) => `load-${i}`);
  for (const name of names) {
    drill.signal.throwIfAborted();
    await post(templates, podTemplate(name));
  }
  const issued = (await post(`${accounts}/${account}/token`, { spec: {} })) as { status: { token: string } };
  return {
    servers: servers.map(({ apiUrl }) => apiUrl),
    caPem: (await access.adminTls()).caPem,
    token: issued.status.token,
    paths: names.map((name) => `${templates}/${name}`),
  };
}

/** No controller acts on a PodTemplate, and it is validated like a pod. */
function podTemplate(name: string): object {
  const env = Array.from({ length: variablesPerContainer }, (_, i) => ({ name: `V${i}`, value: "1" }));
  const containers = Array.from({ length: containersPerObject }, (_, i) => ({ name: `c${i}`, image: "none", env }));
  return { metadata: { name }, template: { spec: { containers } } };
}

async function readState({ client, access, leader }: Drill): Promise<ClusterState> {
  const store = connectEtcd({ url: leader.etcdUrl, tls: access.etcdTls }, { platform: systemPlatform });
  const { raftTerm } = await store.status().finally(() => store.close());
  const leases: Record<string, string> = {};
  for (const name of ["kube-scheduler", "kube-controller-manager"]) {
    const { spec } = await client.get<Lease>(resourceRefs.leases, { namespace: "kube-system", name });
    leases[name] = `${spec?.holderIdentity} since ${spec?.acquireTime}`;
  }
  const readySince: Record<string, string> = {};
  for (const { metadata, status } of (await client.list<Node>(resourceRefs.nodes)).items) {
    const ready = status?.conditions?.find(({ type }) => type === "Ready");
    if (ready?.status === "True") readySince[metadata?.name ?? ""] = ready.lastTransitionTime ?? "";
  }
  return { term: raftTerm, leases, readySince };
}

/** @returns the result of `run`, and the largest growth of a server's resident memory meanwhile */
async function withMemoryGrowth<T>(drill: Drill, run: () => Promise<T>): Promise<[T, number | undefined]> {
  const before = await residentBytes(drill);
  const growths: number[] = [];
  const sample = async (): Promise<void> => {
    const now = await residentBytes(drill);
    growths.push(...now.map((bytes, i) => bytes - (before[i] ?? NaN)).filter(Number.isFinite));
  };
  const done = new AbortController();
  const sampleUntilDone = async (): Promise<void> => {
    while (!done.signal.aborted) {
      await delay(memoryPeriodMs, undefined, { signal: done.signal }).catch(() => undefined);
      await sample();
    }
  };
  const [result] = await Promise.all([run().finally(() => done.abort()), sampleUntilDone()]);
  return [result, growths.length === 0 ? undefined : Math.max(...growths)];
}

/** NaN for a server that does not respond in time. */
function residentBytes({ servers, access }: Drill): Promise<number[]> {
  const read = async (etcdUrl: string): Promise<number> => {
    const { content } = await get(etcdUrl, "/metrics", access.etcdTls);
    return Number(/^process_resident_memory_bytes (\S+)/m.exec(content)?.[1]);
  };
  return Promise.all(servers.map(({ etcdUrl }) => read(etcdUrl).catch(() => NaN)));
}
