// What a kubelet may read and write for CSI volumes: only what belongs to the volumes of its own pods.
import t from "tap";
import type { JsonObject } from "@triarch/apimachinery";
import { pod, startTestServer } from "./support/test-server.ts";

const core = "/api/v1/namespaces/default";
const storage = "/apis/storage.k8s.io/v1";
const merge = { "content-type": "application/merge-patch+json" };

const server = await startTestServer();
t.teardown(() => server.close());
const own = await server.clientOf("system:node:w1", ["system:nodes"]);
const other = await server.clientOf("system:node:w2", ["system:nodes"]);

async function create(path: string, object: JsonObject): Promise<string> {
  const { statusCode, body } = await server.call("POST", path, object);
  if (statusCode !== 201) throw new Error(JSON.stringify(body));
  return (body["metadata"] as { readonly uid: string }).uid;
}

const [accessModes, size] = [["ReadWriteOnce"], { storage: "1Gi" }];
const secret = (name: string): JsonObject => ({ namespace: "default", name });
await create(`${storage}/csidrivers`, { metadata: { name: "d" }, spec: { tokenRequests: [{ audience: "vault" }] } });
await create(`${core}/serviceaccounts`, { metadata: { name: "app" } });
for (const name of ["stage", "controller"]) await create(`${core}/secrets`, { metadata: { name } });
const claimUid = await create(`${core}/persistentvolumeclaims`, {
  metadata: { name: "data" },
  spec: { accessModes, resources: { requests: size }, volumeName: "pv" },
});
await create("/api/v1/persistentvolumes", {
  metadata: { name: "pv" },
  spec: {
    accessModes,
    capacity: size,
    claimRef: { namespace: "default", name: "data", uid: claimUid },
    csi: {
      driver: "d",
      volumeHandle: "h",
      nodeStageSecretRef: secret("stage"),
      controllerPublishSecretRef: secret("controller"),
    },
  },
});
await create(`${storage}/volumeattachments`, {
  metadata: { name: "a" },
  spec: { attacher: "d", nodeName: "w1", source: { persistentVolumeName: "pv" } },
});
const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data" } }];
const podUid = await create(`${core}/pods`, pod("p", { nodeName: "w1", serviceAccountName: "app", volumes }));

t.test("secrets, attachments and CSINodes", async (t) => {
  const codes = (method: string, path: string, body?: JsonObject): Promise<number[]> =>
    Promise.all([own, other].map(async (kubelet) => (await kubelet(method, path, body)).statusCode));
  t.same(await codes("GET", `${core}/secrets/stage`), [200, 403]);
  t.same(await codes("GET", `${core}/secrets/controller`), [403, 403]);
  t.same(await codes("GET", `${storage}/volumeattachments/a`), [200, 403]);
  t.same(await codes("GET", `${storage}/volumeattachments`), [403, 403]);
  t.same(await codes("DELETE", `${storage}/volumeattachments/a`), [403, 403]);
  t.same(await codes("POST", `${storage}/csinodes`, { metadata: { name: "w1" }, spec: { drivers: [] } }), [201, 403]);
});

t.test("of a claim, a kubelet writes the progress of expansion", async (t) => {
  const patch = async (document: JsonObject, kubelet = own, suffix = "/status"): Promise<number> =>
    (await kubelet("PATCH", `${core}/persistentvolumeclaims/data${suffix}`, JSON.stringify(document), merge))
      .statusCode;
  const expanded = { status: { capacity: size, allocatedResourceStatuses: { storage: "NodeResizeInProgress" } } };
  t.equal(await patch(expanded), 200);
  t.equal(await patch(expanded, other), 403);
  t.equal(await patch({ status: { phase: "Lost" } }), 403);
  t.equal(await patch({ metadata: { annotations: { a: "b" } } }), 403);
  t.equal(await patch({ metadata: { labels: { a: "b" } } }, own, ""), 403);
});

t.test("a kubelet gets tokens for the audiences of its pod's drivers", async (t) => {
  const boundObjectRef = { apiVersion: "v1", kind: "Pod", name: "p", uid: podUid };
  const request = async (audience: string): Promise<number> =>
    (await own("POST", `${core}/serviceaccounts/app/token`, { spec: { audiences: [audience], boundObjectRef } }))
      .statusCode;
  t.same([await request("vault"), await request("cloud")], [201, 403]);
});
