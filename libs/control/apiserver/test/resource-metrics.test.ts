import t from "tap";
import { kubeletCredentials, startStandInKubelet } from "./support/stand-in-kubelet.ts";
import { pod, startTestServer } from "./support/test-server.ts";

const kubelet = await startStandInKubelet();
const server = await startTestServer({ kubeletClient: await kubeletCredentials() });
t.teardown(() => Promise.all([server.close(), kubelet.close()]));
const { call } = server;
const root = "/apis/metrics.k8s.io/v1beta1";
const stats = { cpu: { time: "2026-01-01T00:00:00Z", usageNanoCores: 1500 }, memory: { workingSetBytes: 2048 } };
const usage = { cpu: "1500n", memory: "2Ki" };

t.test("usage comes from the kubelet of each pod's node", async (t) => {
  await kubelet.join(call, "n1");
  await call("POST", "/api/v1/nodes", { apiVersion: "v1", kind: "Node", metadata: { name: "no-address" } });
  const pods: object[] = [];
  for (const [name, nodeName, measured] of [
    ["web", "n1", stats],
    ["starting", "n1", {}],
    ["elsewhere", "no-address", stats],
  ] as const) {
    const created = await call("POST", "/api/v1/namespaces/default/pods", pod(name, { nodeName }));
    pods.push({
      podRef: (JSON.parse(created.text) as { metadata: object }).metadata,
      containers: [{ name: "app", ...measured }],
    });
  }
  kubelet.serve((_request, response) => response.end(JSON.stringify({ node: stats, pods })));
  // Consistent reads, after which the caches have these objects.
  for (const resource of ["pods", "nodes"]) await call("GET", `/api/v1/${resource}`);

  const names = async (path: string) =>
    (JSON.parse((await call("GET", root + path)).text) as { items: { metadata: { name: string } }[] }).items.map(
      ({ metadata }) => metadata.name,
    );
  t.same(
    [
      await names("/nodes"),
      await names("/pods"),
      await names("/pods?labelSelector=x=y"),
      await names("/namespaces/other/pods"),
    ],
    [["n1"], ["web"], [], []],
  );
  t.has((await call("GET", `${root}/nodes/n1`)).body, { kind: "NodeMetrics", usage });
  t.has((await call("GET", `${root}/namespaces/default/pods/web`)).body, {
    timestamp: stats.cpu.time,
    containers: [{ name: "app", usage }],
  });
  t.match((await call("GET", "/apis")).text, "metrics.k8s.io/v1beta1");
  for (const [path, code] of [
    ["", 200],
    ["/nodes/no-address", 404],
    ["/pods?watch=true", 405],
    ["/pods?labelSelector=((", 400],
    ["/pods?fieldSelector=a=b", 400],
  ] as const) {
    t.equal((await call("GET", root + path)).statusCode, code, path);
  }
});

t.test("v1 is preferred, and has the same documents", async (t) => {
  t.has((await call("GET", "/apis/metrics.k8s.io")).body, { preferredVersion: { version: "v1" } });
  t.has((await call("GET", "/apis/metrics.k8s.io/v1")).body, { groupVersion: "metrics.k8s.io/v1" });
  const [stable, beta] = [await call("GET", "/apis/metrics.k8s.io/v1/nodes"), await call("GET", `${root}/nodes`)];
  t.equal(stable.text, beta.text.replace("/v1beta1", "/v1"));
});

t.test("an APIService replaces the built-in API", async (t) => {
  const apiServices = "/apis/apiregistration.k8s.io/v1/apiservices";
  const spec = {
    group: "metrics.k8s.io",
    version: "v1beta1",
    groupPriorityMinimum: 100,
    versionPriority: 100,
    service: { namespace: "kube-system", name: "metrics-server" },
  };
  await call("POST", apiServices, {
    apiVersion: "apiregistration.k8s.io/v1",
    kind: "APIService",
    metadata: { name: "v1beta1.metrics.k8s.io" },
    spec,
  });
  await call("GET", apiServices);
  t.equal((await call("GET", `${root}/nodes`)).statusCode, 503);
  t.equal((await call("GET", "/apis/metrics.k8s.io/v1/nodes")).statusCode, 404, "in every version");
  t.notMatch((await call("GET", "/apis")).text, '"metrics.k8s.io/v1"');
});
