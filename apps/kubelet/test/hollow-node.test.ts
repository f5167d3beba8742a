// A hollow node against a real API server: registration, pods, logs, authorization and deletion.
import { request } from "node:https";
import t from "tap";
import type { Lease, Node, Pod } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { waitFor } from "@triarch/test-support";
import { claimSpec, reservedStatus } from "./support/claim-driver.ts";
import { podsOn } from "./support/pods.ts";
import { isReady, podGone, podWhere, startTestNode } from "./support/test-node.ts";

const node = await startTestNode("hollow", "10.98.3.0/24");
t.teardown(() => node.close());
const { client } = node;

const get = (path: string, by: "server" | "node" | "nobody" = "server"): Promise<{ code: number; text: string }> =>
  new Promise((resolve, reject) => {
    const { cert, key, ca } = node.clientCertificate;
    const options = { host: "127.0.0.1", port: node.kubeletPort, path, ca, agent: false };
    const certificate = by === "server" ? { cert, key } : by === "node" ? node.nodeCertificate : {};
    request({ ...options, ...certificate }, (response) => {
      let text = "";
      response.setEncoding("utf8").on("data", (chunk: string) => (text += chunk));
      response.on("end", () => resolve({ code: response.statusCode ?? 0, text }));
    })
      .on("error", reject)
      .end();
  });

t.test("the node reports its properties", async (t) => {
  const { status, metadata } = await client.get<Node>(resourceRefs.nodes, { name: node.name });
  t.match(status?.nodeInfo?.containerRuntimeVersion, /^hollow:\/\//);
  t.equal(metadata?.labels?.["kubernetes.io/hostname"], node.name);
  t.equal(status?.capacity?.["pods"], "110");
  t.same(status?.addresses?.[0], { type: "InternalIP", address: "127.0.0.1" });
  t.equal(status?.daemonEndpoints?.kubeletEndpoint?.Port, node.kubeletPort);
  const lease = await client.get<Lease>(resourceRefs.leases, { namespace: "kube-node-lease", name: node.name });
  t.same([lease.spec?.holderIdentity, lease.spec?.leaseDurationSeconds], [node.name, 8]);
});

t.test("a pod starts without a driver, once its claim is reserved for it", async (t) => {
  const pods = podsOn(node);
  const key = { namespace: "default", name: "gpu" };
  await pods.object(resourceRefs.resourceClaims, "gpu", { spec: claimSpec });
  const { metadata } = await pods.create("gpu", "", {}, { resourceClaims: [{ name: "c", resourceClaimName: "gpu" }] });
  t.match(await pods.event("gpu", "FailedPrepareDynamicResources"), /ResourceClaim gpu/);
  const status = reservedStatus("gpu.example.com", "gpu", [metadata?.uid ?? ""]);
  await client.patch(resourceRefs.resourceClaims, key, { status }, { type: "merge", subresource: "status" });
  await podWhere(client, "gpu", "is ready", isReady);
  await client.delete(resourceRefs.pods, key);
  await podGone(client, "gpu");
});

t.test("a pod is created and deleted", async (t) => {
  const pod: Pod = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "sim", namespace: "default" },
    spec: { nodeName: node.name, containers: [{ name: "main", image: "any/image:1" }] },
  };
  await client.create(resourceRefs.pods, pod);
  const ready = await podWhere(client, "sim", "is ready", isReady);
  t.match(ready.status, { phase: "Running", podIP: /^10\.98\.3\./, hostIP: "127.0.0.1" });
  t.match(ready.status?.containerStatuses?.[0]?.containerID, /^hollow:\/\//);
  const log = await get("/containerLogs/default/sim/main");
  t.match(log, { code: 200, text: /hollow container main/ });
  t.match(await get("/containerLogs/default/none/main"), { code: 404 });
  t.match(await get("/containerLogs/default/sim/main?tailLines=x"), { code: 400 });
  t.match(JSON.parse((await get("/pods")).text), { kind: "PodList", items: [{ metadata: { name: "sim" } }] });
  t.match(JSON.parse((await get("/runningpods/")).text), {
    items: [{ metadata: { name: "sim" }, spec: { containers: [{ name: "main" }] } }],
  });
  t.match(await get("/pods", "node"), { code: 403 });
  t.match(await get("/pods", "nobody"), { code: 401 });
  await client.delete(resourceRefs.pods, { namespace: "default", name: "sim" });
  await podGone(client, "sim");
});

t.test("the node's address replaces a former one in a pod's status", async (t) => {
  const key = { namespace: "default", name: "moved" };
  const spec = { nodeName: node.name, containers: [{ name: "main", image: "any/image:1" }] };
  await client.create<Pod>(resourceRefs.pods, { apiVersion: "v1", kind: "Pod", metadata: key, spec });
  await podWhere(client, key.name, "is ready", isReady);
  const former = { hostIP: "192.0.2.1", hostIPs: [{ ip: "192.0.2.1" }] };
  await client.patch(resourceRefs.pods, key, { status: former }, { type: "merge", subresource: "status" });
  const pod = await podWhere(client, key.name, "has the new address", ({ status }) => status?.hostIP === "127.0.0.1");
  t.same(pod.status?.hostIPs, [{ ip: "127.0.0.1" }]);
  await client.delete(resourceRefs.pods, key);
  await podGone(client, key.name);
});

t.test("RBAC decides who may call the kubelet", async (t) => {
  const rbac = "rbac.authorization.k8s.io";
  const post = (resource: string, body: object) =>
    client.raw({
      method: "POST",
      path: `/apis/${rbac}/v1/${resource}`,
      body: { metadata: { name: "scrape" }, ...body },
    });
  await post("clusterroles", { rules: [{ apiGroups: [""], resources: ["nodes/metrics"], verbs: ["get"] }] });
  await post("clusterrolebindings", {
    roleRef: { apiGroup: rbac, kind: "ClusterRole", name: "scrape" },
    subjects: [{ apiGroup: rbac, kind: "User", name: `system:node:${node.name}` }],
  });
  const metrics = await waitFor(
    async () => {
      const response = await get("/metrics", "node");
      return response.code === 200 ? response.text : undefined;
    },
    { what: "the grant applies" },
  );
  t.match(metrics, /^kubelet_running_pods/m);
  t.match(await get("/stats/summary", "node"), { code: 403, text: /subresource=stats/ });
  t.match(await get("/metrics/../pods", "node"), { code: 403, text: /subresource=proxy/ });
});

t.test("a pod that does not fit is rejected", async (t) => {
  const containers = [{ name: "main", image: "any/image:1", resources: { requests: { cpu: "4000" } } }];
  await client.create<Pod>(resourceRefs.pods, {
    metadata: { name: "huge", namespace: "default" },
    spec: { nodeName: node.name, containers },
  });
  const { status } = await podWhere(client, "huge", "fails", (pod) => pod.status?.phase === "Failed");
  t.equal(status?.reason, "OutOfcpu");
  t.equal(status?.containerStatuses, undefined);
});

t.test("many pods", async (t) => {
  const names = Array.from({ length: 40 }, (_, i) => `many-${i}`);
  await Promise.all(
    names.map((name) =>
      client.create(resourceRefs.pods, {
        apiVersion: "v1",
        kind: "Pod",
        metadata: { name, namespace: "default" },
        spec: { nodeName: node.name, containers: [{ name: "main", image: "any/image:1" }] },
      }),
    ),
  );
  const listed = async () =>
    (await client.list<Pod>(resourceRefs.pods, { namespace: "default" })).items.filter(({ metadata }) =>
      names.includes(metadata?.name ?? ""),
    );
  const pods = await waitFor(
    async () => {
      const ready = (await listed()).filter(isReady);
      return ready.length === names.length ? ready : undefined;
    },
    { what: "all are ready" },
  );
  t.equal(new Set(pods.map((pod) => pod.status?.podIP)).size, names.length, "each has an address of its own");
  await Promise.all(names.map((name) => client.delete(resourceRefs.pods, { namespace: "default", name })));
  await waitFor(async () => (await listed()).length === 0 || undefined, { what: "all are gone" });
  t.equal(await node.stopKubelet(), 0, "it stops cleanly");
});
