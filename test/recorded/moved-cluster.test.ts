// Migrates a real cluster by restoring its etcd snapshot. Every object that its API server served must be served
// unchanged, including uid and resourceVersion.
import { recordedFile } from "@triarch/test-support";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t, { type Test } from "tap";
import { childOf, isObject, type JsonObject, listAt, type MutableObject, objectAt } from "@triarch/apimachinery";
import { adminToken, standaloneServer, startApiServer } from "@triarch/apiserver";
import { restoreMember } from "@triarch/etcd-server";
import { request } from "undici";
import { systemPlatform as platform } from "@triarch/platform";

const token = "sesame";
/** Objects that are not served unchanged, by path prefix. */
const notServed: readonly { readonly path: string; readonly reason: string }[] = [
  { path: "/api/v1/componentstatuses/", reason: "they are the state of the components of now, in our words" },
];

const roles = "/apis/rbac.authorization.k8s.io/v1/clusterroles/system:";
/** What objects of 1.36 gain, as they do in Kubernetes 1.37: its defaults, and the new rules of the default roles. */
const gains: Readonly<Record<string, (object: MutableObject) => void>> = {
  "/apis/apps/v1/namespaces/default/statefulsets/sts": (set) =>
    (childOf(childOf(childOf(set, "spec"), "updateStrategy"), "rollingUpdate")["maxUnavailable"] = 1),
  "/apis/storage.k8s.io/v1/csidrivers/d.example.com": (driver) =>
    (childOf(driver, "spec")["preventPodSchedulingIfMissing"] = false),
  "/apis/storage.k8s.io/v1/csinodes/n1": (node) => (node["status"] = {}),
};
const grownRoles = [
  "controller:device-taint-eviction-controller",
  "controller:node-controller",
  "kube-scheduler",
  "node",
];

interface Served {
  readonly path: string;
  readonly object: MutableObject;
}

t.setTimeout(110_000);
t.test("a real cluster of 1.36 moves in", { timeout: 55_000 }, (t) => moveIn(t, "cluster"));
// It stores the kinds that have just become stable in their beta versions.
t.test("a real cluster of 1.37 moves in", { timeout: 55_000 }, (t) => moveIn(t, "cluster-1.37"));

async function moveIn(t: Test, recording: string): Promise<void> {
  const dataDir = await mkdtemp(join(tmpdir(), "moved-cluster-"));
  t.teardown(() => rm(dataDir, { recursive: true, force: true }));
  const options = await standaloneServer(
    {
      dataDir,
      port: 0,
      token,
      secure: false,
      serviceCidr: "10.96.0.0/16",
      logLevels: "silent",
    },
    { platform },
  );
  await restoreMember(platform, {
    file: recordedFile(`${recording}/snapshot.db`),
    dataDir: options.dataDir,
    members: options.initialCluster.map(({ name, peerUrl }) => ({ name, peerUrls: [peerUrl] })),
    clusterToken: options.clusterToken,
    bumpRevision: 0,
  });
  const server = await startApiServer({ ...options, tokens: [adminToken(token)] });
  t.teardown(() => server.close());
  const url = `http://127.0.0.1:${server.addresses[0]?.port}`;
  const get = async (path: string): Promise<JsonObject> => {
    const response = await request(url + path, { headers: { authorization: `Bearer ${token}` } });
    return (await response.body.json().catch(() => ({}))) as JsonObject;
  };

  const lines = (await readFile(recordedFile(`${recording}/objects.jsonl`), "utf8")).split("\n");
  const objects = lines.filter((line) => line !== "").map((line) => JSON.parse(line) as Served);
  t.ok(objects.length > 200);
  const expected = objects.filter(({ path }) => !notServed.some((entry) => path.startsWith(entry.path)));
  for (const { path, reason } of notServed) {
    t.comment(`${objects.filter((recorded) => recorded.path.startsWith(path)).length} objects left out: ${reason}`);
  }
  for (const { path, object } of recording === "cluster" ? expected : []) {
    gains[path]?.(object);
    if (!grownRoles.includes(path.replace(roles, ""))) continue;
    const grown = (await get(path)) as MutableObject;
    const rules = listAt(object, "rules");
    t.same(listAt(grown, "rules").slice(0, rules.length), rules, `${path} keeps its rules`);
    object["rules"] = grown["rules"];
    childOf(object, "metadata")["resourceVersion"] = childOf(grown, "metadata")["resourceVersion"];
  }
  for (const { path, object } of expected) t.same(await get(path), object, path);

  await t.test("and lists show the same objects", async (t) => {
    const collections = new Set(expected.map(({ path }) => path.slice(0, path.lastIndexOf("/"))));
    for (const collection of collections) {
      const wanted = expected.filter(({ path }) => path.slice(0, path.lastIndexOf("/")) === collection);
      const found = listAt(await get(collection), "items").filter(isObject);
      const byName = new Map(found.map((item) => [objectAt(item, "metadata")?.["name"], item]));
      for (const { object } of wanted) {
        const { kind: _kind, apiVersion: _apiVersion, ...item } = object;
        // Only the items of custom resource lists carry their kind.
        const isCustom = collection.startsWith("/apis/stable.example.com/");
        t.same(byName.get(objectAt(object, "metadata")?.["name"]), isCustom ? object : item, collection);
      }
    }
  });
}
