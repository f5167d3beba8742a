// Controller and scheduler behaviour that needs no running pod: garbage collection, namespaces, endpoints and the root
// CA.
import type { JsonObject } from "@triarch/apimachinery";
import type { Test } from "tap";
import type { ApiClient } from "./api-client.ts";
import { nameOf, uidOf } from "./objects.ts";
import { startComponents } from "./components.ts";
import { conformance } from "./conformance.ts";
import { until } from "../support/until.ts";

const test = await conformance({ start: startComponents });
type Objects = readonly JsonObject[];
const waitMs = 60_000;

const inNamespace = (namespace: string, resource: string): string => `/api/v1/namespaces/${namespace}/${resource}`;
const inApps = (namespace: string, resource: string): string => `/apis/apps/v1/namespaces/${namespace}/${resource}`;
const slicesOf = (namespace: string, service: string): string =>
  `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices?labelSelector=kubernetes.io%2Fservice-name%3D${service}`;

test("Services are deleted with their namespace", async (t, api, namespace) => {
  const path = `/api/v1/namespaces/${namespace}`;
  const spec = { selector: { foo: "bar" }, ports: [{ port: 80 }] };
  const service = { apiVersion: "v1", kind: "Service", metadata: { name: "test-service" }, spec };
  await until("the default account", waitMs, () => api.get(inNamespace(namespace, "serviceaccounts/default")));
  await api.create(inNamespace(namespace, "services"), service);
  await api.delete(path);
  await api.untilGone(path);
  await api.create("/api/v1/namespaces", { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } });
  const { code } = await api.call("GET", inNamespace(namespace, "services/test-service"));
  t.equal(code, 404, "the service went with it");
});

const template = { metadata: { labels: { app: "gc" } }, spec: { containers: [{ name: "nginx", image: "nginx:1" }] } };

/** Creates a Deployment of two pods, and waits for its ReplicaSet. */
async function begun(api: ApiClient, namespace: string): Promise<void> {
  const spec = { replicas: 2, selector: { matchLabels: template.metadata.labels }, template };
  const metadata = { name: "simpletest.deployment" };
  await api.create(inApps(namespace, "deployments"), { apiVersion: "apps/v1", kind: "Deployment", metadata, spec });
  await api.untilCount(inApps(namespace, "replicasets"), 1);
}

/** Like `begun`, and also waits for the pods. */
async function deployed(api: ApiClient, namespace: string): Promise<void> {
  await begun(api, namespace);
  await api.untilCount(inNamespace(namespace, "pods"), 2);
  await until("the ReplicaSet to say so", waitMs, async () => {
    const [set] = await api.list(inApps(namespace, "replicasets"));
    const { generation } = (set?.["metadata"] ?? {}) as { readonly generation?: number };
    const { observedGeneration, replicas } = (set?.["status"] ?? {}) as JsonObject;
    return observedGeneration === generation && replicas === 2 ? set : undefined;
  });
}

async function remove(api: ApiClient, namespace: string, propagationPolicy: string): Promise<void> {
  const path = inApps(namespace, "deployments/simpletest.deployment");
  const { uid } = (await api.get(path))["metadata"] as { readonly uid: string };
  await api.delete(path, { kind: "DeleteOptions", apiVersion: "v1", propagationPolicy, preconditions: { uid } });
}

/** Deletes a Deployment after all its pods exist, and again while they may still be being created. */
async function deploymentGoes(api: ApiClient, namespace: string): Promise<void> {
  const paths = [inApps(namespace, "deployments"), inApps(namespace, "replicasets"), inNamespace(namespace, "pods")];
  for (const make of [deployed, begun]) {
    await make(api, namespace);
    await remove(api, namespace, "Background");
    for (const path of paths) await api.untilCount(path, 0);
  }
}

/** Waits for garbage in another namespace to be collected, which shows that everything queued earlier was processed. */
test("a Deployment's ReplicaSet and pods are deleted, unless they are orphaned", async (t, api, namespace) => {
  await deployed(api, namespace);
  await remove(api, namespace, "Orphan");
  await api.untilCount(inApps(namespace, "deployments"), 0);
  await isOrphaned(t, api, namespace);
  await deploymentGoes(api, await api.makeNamespace());
  await isOrphaned(t, api, namespace);
});

async function isOrphaned(t: Test, api: ApiClient, namespace: string): Promise<void> {
  const sets = await api.list(inApps(namespace, "replicasets"));
  t.equal(sets.length, 1, "the ReplicaSet stays");
  t.notOk((sets[0]?.["metadata"] as JsonObject)["ownerReferences"], "and it has no owner");
  t.equal((await api.list(inNamespace(namespace, "pods"))).length, 2, "and its pods");
}

test("a circle of owners does not block garbage collection", async (t, api, namespace) => {
  const pods = inNamespace(namespace, "pods");
  const uids = new Map<string, string>();
  for (const name of ["pod1", "pod2", "pod3"]) {
    const made = await api.create(pods, { apiVersion: "v1", kind: "Pod", metadata: { name }, spec: template.spec });
    uids.set(name, (made["metadata"] as { readonly uid: string }).uid);
  }
  const owners = { pod1: "pod3", pod2: "pod1", pod3: "pod2" };
  for (const [name, owner] of Object.entries(owners)) {
    const reference = { apiVersion: "v1", kind: "Pod", name: owner, uid: uids.get(owner) ?? "" };
    const ownerReferences = [{ ...reference, controller: true, blockOwnerDeletion: true }];
    const owned = { metadata: { ownerReferences } };
    t.hasStrict(await api.patch(`${pods}/${name}`, owned, "strategic"), owned);
  }
  await api.delete(`${pods}/pod1`, {
    kind: "DeleteOptions",
    apiVersion: "v1",
    propagationPolicy: "Foreground",
    preconditions: { uid: uids.get("pod1") ?? "" },
  });
  await api.untilCount(pods, 0);
});

test("every namespace has kube-root-ca.crt", async (t, api, namespace) => {
  const path = inNamespace(namespace, "configmaps/kube-root-ca.crt");
  const first = await until("the CA", waitMs, () => api.get(path));
  t.match(first, { data: { "ca.crt": /BEGIN CERTIFICATE/ } });
  await api.delete(path, { gracePeriodSeconds: 0 });
  const second = await api.untilObject(path, (found) => uidOf(found) !== uidOf(first));
  t.same(second["data"], first["data"], "deleted, it comes back");
  await api.update(path, { metadata: { name: "kube-root-ca.crt" }, data: { "ca.crt": "" } });
  const healed = await api.untilObject(path, ({ data }) => (data as JsonObject)["ca.crt"] !== "");
  t.same(healed["data"], first["data"], "changed, it is set right");
});

test("custom Endpoints are mirrored to an EndpointSlice", async (t, api, namespace) => {
  const name = "example-custom-endpoints";
  const ports = [{ name: "web", port: 80, targetPort: 80, protocol: "TCP" }];
  const metadata = { name };
  await api.create(inNamespace(namespace, "services"), {
    apiVersion: "v1",
    kind: "Service",
    metadata,
    spec: { ports },
  });
  const subsets = (ip: string): Objects => [{ addresses: [{ ip }], ports: [{ port: 80 }] }];
  const endpoints = inNamespace(namespace, "endpoints");
  const made = { apiVersion: "v1", kind: "Endpoints", metadata, subsets: subsets("10.1.2.3") };
  await api.create(endpoints, made);
  const shows = (address: string) => async (): Promise<JsonObject | undefined> => {
    const [slice, ...more] = await api.list(slicesOf(namespace, name));
    const found = ((slice?.["endpoints"] ?? []) as Objects).flatMap(({ addresses }) => addresses as readonly string[]);
    return more.length === 0 && found.length === 1 && found[0] === address ? slice : undefined;
  };
  const slice = await until("the mirrored slice", waitMs, shows("10.1.2.3"));
  t.hasStrict(slice, {
    metadata: {
      labels: {
        "endpointslice.kubernetes.io/managed-by": "endpointslicemirroring-controller.k8s.io",
        "kubernetes.io/service-name": name,
      },
    },
    ports: [{ port: 80, protocol: "TCP" }],
  });
  await api.update(`${endpoints}/${name}`, { ...made, subsets: subsets("10.2.3.4") });
  for (const current of [slice, await until("the updated slice", waitMs, shows("10.2.3.4"))]) {
    const numbers = (current["ports"] as Objects).map(({ port }) => port);
    t.same([numbers, (current["endpoints"] as Objects).length], [[80], 1], "one port and one endpoint");
  }
  await api.delete(`${endpoints}/${name}`);
  await api.untilCount(slicesOf(namespace, name), 0);
});

const unmatched = { selector: { "does-not-match-anything": "true" }, ports: [{ name: "https", port: 443 }] };

test("a Service that selects no pod has empty Endpoints and an empty slice", async (t, api, namespace) => {
  const name = "example-empty-selector";
  const service = { apiVersion: "v1", kind: "Service", metadata: { name }, spec: unmatched };
  await api.create(inNamespace(namespace, "services"), service);
  const path = inNamespace(namespace, `endpoints/${name}`);
  const made = await until("Endpoints", waitMs, () => api.get(path));
  t.same(made["subsets"] ?? [], [], "without addresses");
  const [slice] = await api.untilCount(slicesOf(namespace, name), 1);
  t.same(slice?.["endpoints"] ?? [], [], "without endpoints");
  const { labels } = slice?.["metadata"] as JsonObject;
  t.hasStrict(labels, { "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io" });
  await api.delete(inNamespace(namespace, `services/${name}`));
  await api.untilGone(path);
  await api.untilCount(slicesOf(namespace, name), 0);
});

/** Schedules a pod on a node that reports Ready but has no kubelet. */
async function scheduled(t: Test, api: ApiClient, namespace: string, overhead: JsonObject | undefined): Promise<void> {
  const node = `/api/v1/nodes/${namespace}`;
  const now = new Date().toISOString().replace(/\.\d+Z$/, "Z");
  const ready = { type: "Ready", status: "True", reason: "Test", lastHeartbeatTime: now, lastTransitionTime: now };
  const amounts = { cpu: "4", memory: "8Gi", pods: "110" };
  await api.create("/api/v1/nodes", { apiVersion: "v1", kind: "Node", metadata: { name: namespace } });
  await api.patch(`${node}/status`, { status: { conditions: [ready], capacity: amounts, allocatable: amounts } });
  const classes = "/apis/node.k8s.io/v1/runtimeclasses";
  const metadata = { name: `${namespace}-handler` };
  const more = overhead === undefined ? {} : { overhead: { podFixed: overhead } };
  await api.create(classes, { apiVersion: "node.k8s.io/v1", kind: "RuntimeClass", metadata, handler: "test", ...more });
  const pods = inNamespace(namespace, "pods");
  const spec = { ...template.spec, runtimeClassName: metadata.name };
  await api.create(pods, { apiVersion: "v1", kind: "Pod", metadata: { name: "test-runtimeclass" }, spec });
  await api.untilObject(`${pods}/test-runtimeclass`, (pod) => (pod["spec"] as JsonObject)["nodeName"] === namespace);
  const found = await api.list(pods);
  t.same(found.map(nameOf), ["test-runtimeclass"]);
  t.same((found[0]?.["spec"] as JsonObject)["overhead"], overhead);
  await api.delete(`${pods}/test-runtimeclass`, { gracePeriodSeconds: 0 });
  await api.delete(node);
  await api.delete(`${classes}/${metadata.name}`);
}

for (const overhead of [undefined, { cpu: "10m", memory: "1Mi" }])
  test(`a RuntimeClass with the overhead ${JSON.stringify(overhead)}`, (...given) => scheduled(...given, overhead));
