// With the certificates that a worker host holds, no request returns the spec of another node's pod.
import t from "tap";
import type { JsonObject } from "@triarch/apimachinery";
import { assert } from "@triarch/base";
import { waitFor } from "@triarch/test-support";
import { pod, startTestServer } from "./support/test-server.ts";

const server = await startTestServer();
t.teardown(() => server.close());
const proxy = await server.clientOf("system:kube-proxy", []);
const kubelet = await server.clientOf("system:node:w1", ["system:nodes"]);

const pods = "/api/v1/namespaces/default/pods";
const secret = "hunter2";
const ports = [{ name: "http", containerPort: 80 }, { containerPort: 81 }];

async function create(name: string, nodeName: string, value = secret): Promise<JsonObject> {
  const container = { name: "c", image: value, args: [value], env: [{ name: value, value }], ports };
  const metadata = { name, labels: { app: "web" }, annotations: { note: value } };
  const spec = { nodeName, containers: [container], initContainers: [{ name: "i", image: value }] };
  const created = await server.call("POST", pods, { ...pod(name, spec), metadata });
  assert(created.statusCode === 201, created.text);
  return created.body;
}

const foreign = await create("foreign", "w2");
const status = { phase: "Running", podIP: "10.244.0.9", podIPs: [{ ip: "10.244.0.9" }] };
const merge = { "content-type": "application/merge-patch+json" };
await server.call("PATCH", `${pods}/foreign/status`, { status: { ...status, message: secret } }, merge);

t.test("kube-proxy gets what NetworkPolicy needs", async (t) => {
  const { body } = await proxy("GET", `${pods}/foreign`);
  t.match(body["metadata"], { name: "foreign", namespace: "default", labels: { app: "web" }, uid: String });
  t.strictSame(body["status"], status);
  t.strictSame(body["spec"], {
    initContainers: [{ name: "i" }],
    containers: [{ name: "c", ports: [{ name: "http", containerPort: 80, protocol: "TCP" }] }],
    nodeName: "w2",
  });
});

t.test("kube-proxy gets nothing else, in any form", async (t) => {
  const [json, protobuf] = ["application/json", "application/vnd.kubernetes.protobuf"];
  const view = (type: string, kind: string): string => `${type};as=${kind};g=meta.k8s.io;v=v1`;
  const forms = (metadata: string) => [
    json,
    protobuf,
    view(json, "Table"),
    view(json, metadata),
    view(protobuf, metadata),
  ];
  const single = forms("PartialObjectMetadata");
  const watch = "watch=1&timeoutSeconds=1";
  const requests: [string, readonly string[]][] = [
    [`${pods}/foreign?`, [...single, "application/yaml"]],
    [`${pods}?`, [...forms("PartialObjectMetadataList"), "application/yaml"]],
    ["/api/v1/pods?limit=1", forms("PartialObjectMetadataList")],
    [`${pods}?${watch}`, single],
    [`/api/v1/watch/pods?${watch}`, single],
    [
      `${pods}?${watch}&resourceVersion=${(foreign["metadata"] as { resourceVersion: string }).resourceVersion}`,
      single,
    ],
  ];
  const checks = requests.flatMap(([path, accepts]) =>
    accepts.map(async (accept) => {
      const url = `${path}&includeObject=Object`;
      // The administrator's response also fills the caches of encoded objects.
      const [whole, reduced] = await Promise.all(
        [server.call, proxy].map((call) => call("GET", url, undefined, { accept })),
      );
      const contents = [whole, reduced].map((response) =>
        ["foreign", secret].map((word) => response?.text.includes(word)),
      );
      t.same(contents.flat(), [true, true, true, false], `${path} as ${accept}`);
    }),
  );
  await Promise.all(checks);
  for (const subresource of ["status", "ephemeralcontainers", "resize", "log"]) {
    t.equal((await proxy("GET", `${pods}/foreign/${subresource}`)).statusCode, 403, subresource);
  }
  const initial = "sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true";
  t.match((await proxy("GET", `${pods}?${watch}&${initial}`)).text, "k8s.io/initial-events-end");
});

t.test("a node learns nothing by writing to another node's pod", async (t) => {
  const path = `${pods}/foreign`;
  const jsonPatch = (operation: object) =>
    kubelet("PATCH", `${path}/status`, JSON.stringify([operation]), { "content-type": "application/json-patch+json" });
  const value = "/spec/containers/0/env/0/value";
  const apply = { "content-type": "application/apply-patch+yaml" };
  const identity = { apiVersion: "v1", kind: "Pod", metadata: { name: "foreign" } };
  const responses = await Promise.all([
    kubelet("GET", path),
    kubelet("GET", `${path}/status`),
    kubelet("GET", pods),
    kubelet("GET", `${pods}?fieldSelector=spec.nodeName!=w1`),
    kubelet("GET", `${pods}?fieldSelector=metadata.name=foreign`),
    kubelet("DELETE", `${path}?dryRun=All`),
    kubelet("PUT", `${path}/status?dryRun=All`, pod("foreign", { nodeName: "w1" })),
    kubelet("PATCH", `${path}/status`, {}, merge),
    kubelet("PATCH", `${path}/status?fieldManager=m`, { ...identity, status: { message: "guess" } }, apply),
    jsonPatch({ op: "test", path: value, value: secret }),
    jsonPatch({ op: "test", path: value, value: "a wrong guess" }),
    jsonPatch({ op: "copy", from: value, path: "/metadata/name" }),
    jsonPatch({ op: "copy", from: value, path: "/status/startTime" }),
  ]);
  for (const [i, { statusCode, text }] of responses.entries()) {
    t.same([statusCode, text.includes(secret)], [403, false], `request ${i}`);
  }
});

t.test("a node cannot read the history of a name that another node's pod had", async (t) => {
  const before = (await server.call("GET", pods)).body["metadata"] as { resourceVersion: string };
  await create("moved", "w2");
  await server.call("DELETE", `${pods}/moved?gracePeriodSeconds=0`);
  await create("moved", "w1", "own-value");
  await waitFor(async () => (await kubelet("GET", `${pods}/moved`)).statusCode === 200, {
    what: "the node may read its pod",
  });
  const query = `fieldSelector=metadata.name=moved&watch=1&timeoutSeconds=1&resourceVersion=${before.resourceVersion}`;
  const { text } = await kubelet("GET", `${pods}?${query}`);
  t.same([text.includes("DELETED"), text.includes("own-value"), text.includes(secret)], [true, true, false]);
});

t.test("a node lists only the outline of volumes, and gets only those of its pods", async (t) => {
  const volumes = "/api/v1/persistentvolumes";
  const claimRef = { namespace: "default", name: "data" };
  const csi = { driver: "d.example", volumeHandle: secret, volumeAttributes: { password: secret } };
  const common = { capacity: { storage: "1Gi" }, accessModes: ["ReadWriteOnce"], claimRef };
  const annotations = { note: secret, "triarch.dev/directory": "expected" };
  const spec = { ...common, csi, mountOptions: [`password=${secret}`] };
  await server.call("POST", volumes, { metadata: { name: "shared", annotations }, spec });
  const outline = { metadata: { annotations: { "triarch.dev/directory": "expected" } }, spec: common };
  for (const query of ["", "?fieldSelector=metadata.name%3Dshared", "?watch=1&timeoutSeconds=1"]) {
    const { text } = await kubelet("GET", volumes + query);
    t.match(text, "d.example");
    t.notMatch(text, secret, query);
  }
  t.match((await kubelet("GET", volumes)).body, { items: [outline] });
  t.equal((await kubelet("GET", `${volumes}/shared`)).statusCode, 403);
  t.equal((await kubelet("GET", `${volumes}/gone`)).statusCode, 404);
  const mounts = [{ name: "v", persistentVolumeClaim: { claimName: "data" } }];
  await server.call("POST", pods, pod("mounting", { nodeName: "w1", volumes: mounts }));
  t.match((await kubelet("GET", `${volumes}/shared`)).body, { spec });
});
