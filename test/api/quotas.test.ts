// ResourceQuotas: the controller updates the usage in their status as objects are created and deleted.
import type { JsonObject } from "@triarch/apimachinery";
import type { Test } from "tap";
import type { ApiClient } from "./api-client.ts";
import { nameOf, updateLatest, versionOf } from "./objects.ts";
import { startComponents } from "./components.ts";
import { conformance } from "./conformance.ts";
import { rootOf } from "./discovered.ts";
import { until } from "../support/until.ts";

const test = await conformance({ start: startComponents });
type Amounts = Readonly<Record<string, string>>;

const waitMs = 60_000;
const core = (namespace: string, resource: string): string => `/api/v1/namespaces/${namespace}/${resource}`;
const hard: Amounts = {
  pods: "5",
  cpu: "1",
  memory: "500Mi",
  "ephemeral-storage": "50Gi",
  "requests.example.com/dongle": "3",
  services: "10",
  "services.nodeports": "1",
  "services.loadbalancers": "1",
  replicationcontrollers: "10",
  resourcequotas: "1",
  configmaps: "10",
  secrets: "10",
  persistentvolumeclaims: "10",
  "requests.storage": "10Gi",
  "count/replicasets.apps": "5",
  "gold.storageclass.storage.k8s.io/persistentvolumeclaims": "10",
  "gold.storageclass.storage.k8s.io/requests.storage": "10Gi",
};

/** Waits until the quota's `status.used` includes these values. */
async function uses(t: Test, api: ApiClient, path: string, used: Amounts): Promise<void> {
  const isSaid = (status: JsonObject | undefined): boolean => {
    const now = (status?.["used"] ?? {}) as Amounts;
    return Object.entries(used).every(([name, amount]) => now[name] === amount);
  };
  await until(`${path} to use ${JSON.stringify(used)}`, waitMs, async () => {
    return isSaid((await api.get(path))["status"] as JsonObject | undefined) || undefined;
  });
  t.pass(`used: ${JSON.stringify(used)}`);
}

/** Creates the quota that most tests use. @returns its path, once its status counts the quota itself */
async function makeQuota(t: Test, api: ApiClient, namespace: string, more: Amounts = {}): Promise<string> {
  const collection = core(namespace, "resourcequotas");
  t.same(await api.list(collection), []);
  const kind = { apiVersion: "v1", kind: "ResourceQuota" };
  await api.create(collection, { ...kind, metadata: { name: "test-quota" }, spec: { hard: { ...hard, ...more } } });
  const path = `${collection}/test-quota`;
  await uses(t, api, path, { resourcequotas: "1" });
  return path;
}

async function expectRejection(t: Test, api: ApiClient, collection: string, object: JsonObject): Promise<void> {
  const response = await api.call("POST", collection, object);
  t.match(
    response,
    { code: 403, body: { reason: "Forbidden", message: /exceeded quota: test-quota/ } },
    nameOf(object),
  );
}

test("a quota counts Services and node ports", async (t, api, namespace) => {
  const quota = await makeQuota(t, api, namespace);
  const collection = core(namespace, "services");
  const service = (name: string, type: string): JsonObject => ({
    apiVersion: "v1",
    kind: "Service",
    metadata: { name },
    spec: { type, ports: [{ port: 80, targetPort: 80 }] },
  });
  await api.create(collection, service("test-service", "ClusterIP"));
  await api.create(collection, service("test-service-np", "NodePort"));
  await expectRejection(t, api, collection, service("test-service-lb", "LoadBalancer"));
  await uses(t, api, quota, { resourcequotas: "1", services: "2", "services.nodeports": "1" });
  for (const name of ["test-service", "test-service-np"]) await api.delete(`${collection}/${name}`);
  await uses(t, api, quota, { resourcequotas: "1", services: "0", "services.nodeports": "0" });
});

/** The objects that every namespace starts with count too, once they exist. */
for (const [resource, object, fromStart] of [
  ["secrets", { apiVersion: "v1", kind: "Secret", data: { "data-1": "dmFsdWUtMQo=" } }, 0],
  ["configmaps", { apiVersion: "v1", kind: "ConfigMap", data: { a: "b" } }, 1],
] as const)
  test(`a quota counts ${resource}`, async (t, api, namespace) => {
    const collection = core(namespace, resource);
    await api.untilCount(collection, fromStart);
    const [before, after] = [String(fromStart), String(fromStart + 1)];
    const quota = await makeQuota(t, api, namespace, { [resource]: after });
    await uses(t, api, quota, { [resource]: before });
    await api.create(collection, { ...object, metadata: { name: "test" } });
    await uses(t, api, quota, { resourcequotas: "1", [resource]: after });
    await expectRejection(t, api, collection, { ...object, metadata: { name: "one-too-many" } });
    await api.delete(`${collection}/test`);
    await uses(t, api, quota, { resourcequotas: "1", [resource]: before });
  });

/** The pod fits no node, so it stays unchanged. */
function pod(name: string, requests: Amounts, limits: Amounts = {}, more: JsonObject = {}): JsonObject {
  const containers = [{ name: "pause", image: "pause:1", resources: { requests, limits } }];
  const nodeSelector = { "x-test.k8s.io/unsatisfiable": "not-schedulable" };
  return { apiVersion: "v1", kind: "Pod", metadata: { name }, spec: { nodeSelector, containers, ...more } };
}

test("a quota counts pods and their resources", async (t, api, namespace) => {
  const quota = await makeQuota(t, api, namespace);
  const collection = core(namespace, "pods");
  const dongles = { "example.com/dongle": "2" };
  const requests = { cpu: "500m", memory: "252Mi", "ephemeral-storage": "30Gi" };
  const { spec } = await api.create(collection, pod("test-pod", { ...requests, ...dongles }, dongles));
  const used = { resourcequotas: "1", pods: "1", ...requests, "requests.example.com/dongle": "2" };
  await uses(t, api, quota, used);
  await expectRejection(t, api, collection, pod("fail-pod", { cpu: "600m", memory: "100Mi" }));
  const second = { cpu: "500m", memory: "100Mi", "ephemeral-storage": "30Gi", ...dongles };
  await expectRejection(t, api, collection, pod("fail-pod-for-extended-resource", second, dongles));

  const smaller = { cpu: "100m", memory: "100Mi", "ephemeral-storage": "10Gi" };
  const { spec: wanted, ...rest } = pod("test-pod", smaller) as { readonly spec: JsonObject };
  const changed = { ...rest, spec: { ...(spec as JsonObject), containers: wanted["containers"] ?? [] } };
  t.hasStrict(await api.call("PUT", `${collection}/test-pod`, changed), { code: 422 }, "a pod's resources stay");
  await uses(t, api, quota, used);
  await api.delete(`${collection}/test-pod`, { gracePeriodSeconds: 0 });
  const none = Object.fromEntries(Object.keys(used).map((name) => [name, "0"]));
  await uses(t, api, quota, { ...none, resourcequotas: "1" });
});

for (const [resource, name, object] of [
  ["replicationcontrollers", "replicationcontrollers", { apiVersion: "v1", kind: "ReplicationController" }],
  ["replicasets", "count/replicasets.apps", { apiVersion: "apps/v1", kind: "ReplicaSet" }],
] as const)
  test(`a quota counts ${resource}`, async (t, api, namespace) => {
    const path = `${rootOf(object.apiVersion)}/namespaces/${namespace}/${resource}`;
    const quota = await makeQuota(t, api, namespace);
    await uses(t, api, quota, { [name]: "0" });
    const labels = { name: "test" };
    const template = { metadata: { labels }, spec: { containers: [{ name: "test", image: "pause:1" }] } };
    const selector = object["kind"] === "ReplicaSet" ? { matchLabels: labels } : labels;
    const spec = { replicas: 0, selector, template };
    await api.create(path, { ...object, metadata: { name: "test" }, spec });
    await uses(t, api, quota, { [name]: "1" });
    // By default, the deletion of a ReplicationController would wait for its pods to be orphaned.
    const options = object["kind"] === "ReplicaSet" ? {} : { propagationPolicy: "Background" };
    await api.delete(`${path}/test`, options);
    await uses(t, api, quota, { [name]: "0" });
  });

interface Scoped {
  /** Two complementary scopes: each pod matches exactly one. */
  readonly scopes: readonly [string, string];
  readonly hard: Amounts;
  /** One pod for each scope. */
  readonly pods: readonly [JsonObject, JsonObject];
  /** Each pod's usage, apart from the pod count. */
  readonly used: Amounts;
}

async function scoped(t: Test, api: ApiClient, namespace: string, { scopes, ...rest }: Scoped): Promise<void> {
  const path = (scope: string): string => `${core(namespace, "resourcequotas")}/${scope.toLowerCase()}`;
  const none = Object.fromEntries(Object.keys(rest.hard).map((name) => [name, "0"]));
  for (const scope of scopes) {
    const quota = { apiVersion: "v1", kind: "ResourceQuota", metadata: { name: scope.toLowerCase() } };
    await api.create(core(namespace, "resourcequotas"), { ...quota, spec: { hard: rest.hard, scopes: [scope] } });
    await uses(t, api, path(scope), none);
  }
  for (const [i, object] of rest.pods.entries()) {
    const [own = "", other = ""] = i === 0 ? scopes : [...scopes].reverse();
    const before = versionOf(await api.get(path(other)));
    await api.create(core(namespace, "pods"), object);
    await uses(t, api, path(own), { pods: "1", ...rest.used });
    await uses(t, api, path(other), none);
    await api.delete(`${core(namespace, "pods")}/${nameOf(object)}`, { gracePeriodSeconds: 0 });
    await uses(t, api, path(own), none);
    await uses(t, api, path(other), none);
    t.equal(versionOf(await api.get(path(other))), before, "at no time has the other quota counted it");
  }
}

const [requests, limits] = [
  { cpu: "500m", memory: "200Mi" },
  { cpu: "1", memory: "400Mi" },
];

test("the scope Terminating and its complement", (t, api, namespace) =>
  scoped(t, api, namespace, {
    scopes: ["NotTerminating", "Terminating"],
    hard: { pods: "5", "requests.cpu": "1", "requests.memory": "500Mi", "limits.cpu": "2", "limits.memory": "1Gi" },
    pods: [
      pod("test-pod", requests, limits),
      pod("terminating-pod", requests, limits, { activeDeadlineSeconds: 3600 }),
    ],
    used: { "requests.cpu": "500m", "requests.memory": "200Mi", "limits.cpu": "1", "limits.memory": "400Mi" },
  }));

test("the scope BestEffort and its complement", (t, api, namespace) =>
  scoped(t, api, namespace, {
    scopes: ["BestEffort", "NotBestEffort"],
    hard: { pods: "5" },
    pods: [pod("pfpod", {}), pod("burstable-pod", requests, limits)],
    used: {},
  }));

test("a quota's status is written, watched and corrected", async (t, api, namespace) => {
  const collection = core(namespace, "resourcequotas");
  const path = `${collection}/rq-status`;
  const [first, second, third] = [
    { cpu: "500m", memory: "500Mi" },
    { cpu: "1", memory: "1Gi" },
    { cpu: "2", memory: "2Gi" },
  ];
  const labels = { "rq-label": namespace };
  const labelSelector = `rq-label=${namespace}`;
  const sees = async (amounts: Amounts, after: string): Promise<void> => {
    const watch = await api.watch(collection, { labelSelector, resourceVersion: after });
    await watch.until(({ object }) => JSON.stringify(hardOf(object, "status")) === JSON.stringify(amounts));
    watch.close();
    t.pass(`the watch sees ${JSON.stringify(amounts)}`);
  };
  const now = async (): Promise<string> => {
    const { metadata } = await api.get(`/api/v1/resourcequotas?labelSelector=${encodeURIComponent(labelSelector)}`);
    return (metadata as { readonly resourceVersion: string }).resourceVersion;
  };

  let since = await now();
  const kind = { apiVersion: "v1", kind: "ResourceQuota", metadata: { name: "rq-status", labels } };
  await api.create(collection, { ...kind, spec: { hard: first } });
  t.same(hardOf(await api.get(path), "spec"), first);
  const updated = await updateLatest(api, path, `${path}/status`, (old) => ({ ...old, status: { hard: first } }));
  t.same(hardOf(updated, "status"), first);
  await sees(first, since);

  since = await now();
  t.same(hardOf(await api.patch(path, { spec: { hard: second } }, "strategic"), "spec"), second);
  await api.patch(`${path}/status`, { status: { hard: second } }, "strategic");
  await sees(second, since);
  t.same(hardOf(await api.get(`${path}/status`), "status"), second);

  since = await now();
  const patched = await api.patch(`${path}/status`, { status: { hard: third } }, "strategic");
  t.same([hardOf(patched, "status"), hardOf(patched, "spec")], [third, second], "the spec is not changed");
  await sees(third, since);
  await until("the controller to set the status right", waitMs, async () => {
    return JSON.stringify(hardOf(await api.get(path), "status")) === JSON.stringify(second) || undefined;
  });
  t.same(hardOf(await api.get(path), "spec"), second);
});

function hardOf(object: JsonObject, part: "spec" | "status"): JsonObject | undefined {
  return ((object[part] ?? {}) as JsonObject)["hard"] as JsonObject | undefined;
}
