// Servers of 0.5.0 and of this version in one cluster, through an upgrade and back. The real 0.5.0 is the reference for
// what the others present while it runs. The first run installs and builds it, which needs the network.
import { join } from "node:path";
import t, { type Test } from "tap";
import { findRollbackObstacles } from "../../libs/ops/admin/src/lifecycle/rollback-check.ts";
import { buildRelease } from "../lab/packages.ts";
import { ThreeServers } from "../support/three-servers.ts";
import { until } from "../support/until.ts";

const timeout = 1_200_000;
const released = join(await buildRelease("0.5.0"), "../../..");
const protobuf = "application/vnd.kubernetes.protobuf";
const [podsPath, driversPath] = ["/api/v1/namespaces/default/pods", "/apis/storage.k8s.io/v1/csidrivers"];
const autoscalersPath = "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers";
const setsPath = "/apis/apps/v1/namespaces/default/statefulsets";
const bundlesPath = "/apis/certificates.k8s.io/v1/clustertrustbundles";

const containers = [{ name: "c", image: "i" }];
const pod = (spec: object) => ({
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name: "p" },
  spec: { containers, ...spec },
});
const projecting = (source: object) => pod({ volumes: [{ name: "v", projected: { sources: [source] } }] });
const withBundle = projecting({ clusterTrustBundle: { name: "b", path: "ca" } });
const withMode = pod({ volumes: [{ name: "v", emptyDir: { mode: 448 } }] });
const metrics = [{ type: "External", external: { metric: { name: "m" }, target: { type: "Value", value: "1" } } }];
const autoscaler = (name: string, minReplicas: number) => ({
  metadata: { name },
  spec: { minReplicas, maxReplicas: 2, metrics, scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name } },
});
const labels = { app: "s" };
const statefulSet = {
  metadata: { name: "s" },
  spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } },
};

/** What the test reads of all responses. */
interface Body {
  readonly minor: string;
  readonly gitVersion: string;
  readonly paths: object;
  readonly definitions: Readonly<Record<string, { readonly properties?: object }>>;
  readonly spec?: object;
  readonly status?: object;
  readonly details?: { readonly causes: object };
}

/** Writes that Kubernetes 1.36 and 1.37 treat differently. */
const writes: readonly (readonly [what: string, path: string, body: object, query?: string])[] = [
  ["a trust bundle's projection", podsPath, withBundle],
  [
    "a pod certificate",
    podsPath,
    projecting({ podCertificate: { signerName: "a.b/c", keyType: "ED25519", credentialBundlePath: "c" } }),
  ],
  ["a new field", podsPath, withMode],
  ["a new field, strictly", podsPath, withMode, "&fieldValidation=Strict"],
  ["SELinux mount options", podsPath, pod({ securityContext: { seLinuxChangePolicy: "MountOption" } })],
  ["scaling to zero", autoscalersPath, autoscaler("h", 0)],
  ["a StatefulSet's defaults", setsPath, statefulSet],
  ["a driver's defaults", driversPath, { metadata: { name: "d" }, spec: {} }],
  ["a driver's new setting", driversPath, { metadata: { name: "d" }, spec: { preventPodSchedulingIfMissing: true } }],
  ["a CSINode", "/apis/storage.k8s.io/v1/csinodes", { metadata: { name: "n" }, spec: { drivers: [] } }],
  ["a new kind", bundlesPath, { metadata: { name: "b" } }],
  ["a new group", "/apis/storagemigration.k8s.io/v1/storageversionmigrations", { metadata: { name: "m" } }],
];

t.setTimeout(timeout);
t.test("an upgrade from 0.5.0 and the way back", { timeout }, async (t) => {
  const apiServers = await ThreeServers.start(t, released);
  const call = async (i: number, method: string, path: string, body?: object, headers = {}) => {
    const response = await fetch(`${apiServers.access.servers[i]}${path}`, {
      method,
      headers: { authorization: `Bearer ${apiServers.access.token}`, "content-type": "application/json", ...headers },
      ...(body && { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    return { status: response.status, body: (text.startsWith("{") ? JSON.parse(text) : {}) as Body, text };
  };
  const awaitMinor = async (minor: string, servers: readonly number[]): Promise<void> => {
    const serves = async (i: number) => (await call(i, "GET", "/version")).body.minor === minor || undefined;
    for (const i of servers) await until(`1.${minor} at m${i + 1}`, 20_000, () => serves(i));
  };
  const restart = async (i: number, checkout?: string): Promise<void> => {
    await apiServers.stop(i);
    await apiServers.start(i, checkout);
  };
  const expectSameApi = async (t: Test, upgraded: number, old: number): Promise<void> => {
    const compare = async (what: string, view: (i: number) => Promise<unknown>) =>
      t.strictSame(await view(upgraded), await view(old), what);
    await compare("the version", async (i) => (await call(i, "GET", "/version")).body.gitVersion);
    const accept = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";
    for (const path of ["/api", "/apis"])
      await compare(`discovery at ${path}`, async (i) => (await call(i, "GET", path, undefined, { accept })).body);
    await compare("the paths of OpenAPI", async (i) => Object.keys((await call(i, "GET", "/openapi/v2")).body.paths));
    const fieldsAt = async (i: number) =>
      Object.entries((await call(i, "GET", "/openapi/v2")).body.definitions).flatMap(([type, { properties = {} }]) =>
        Object.keys(properties).map((field) => `${type}.${field}`),
      );
    const known = new Set(await fieldsAt(old));
    t.strictSame(
      (await fieldsAt(upgraded)).filter((field) => !known.has(field)),
      [],
      "OpenAPI has no further field",
    );
    for (const [what, path, body, query = ""] of writes) {
      await compare(what, async (i) => {
        const { status, body: result } = await call(i, "POST", `${path}?dryRun=All${query}`, body);
        const { spec, status: state } = result;
        const stored = JSON.stringify({ spec, hasStatus: state !== undefined }).replace(/kube-api-access-\w+/g, "");
        return status === 201 ? { status, stored } : { status, causes: result.details?.causes };
      });
    }
    const applied = { "content-type": "application/apply-patch+yaml" };
    await compare("a new field, applied", async (i) => {
      return (await call(i, "PATCH", `${podsPath}/p?dryRun=All&fieldManager=t`, withMode, applied)).status;
    });
  };
  await call(0, "POST", "/api/v1/namespaces/default/serviceaccounts", { metadata: { name: "default" } });

  await restart(0);
  await t.test("one server is upgraded", (t) => expectSameApi(t, 0, 2));
  await restart(1);
  await apiServers.stop(2);
  await restart(0);
  t.match((await call(0, "GET", "/debug/release")).body, { served: "1.36", awaited: ["m3"] }, "silence is no evidence");
  await apiServers.start(2);
  await awaitMinor("37", [0, 1, 2]);

  await apiServers.stop(2);
  await restart(0);
  t.equal((await call(0, "GET", "/version")).body.minor, "37", "a server's absence changes nothing");
  await apiServers.start(2);

  // What this version's components write by themselves.
  const merge = { "content-type": "application/merge-patch+json" };
  const condition = { type: "AbleToScale", status: "True", observedGeneration: 1 };
  const ownWrites = [
    ["/api/v1/nodes", { apiVersion: "v1", kind: "Node" }, { nodeInfo: { runningInUserNamespace: false } }],
    ["/apis/storage.k8s.io/v1/csinodes", { apiVersion: "storage.k8s.io/v1", kind: "CSINode", spec: { drivers: [] } }],
    [driversPath, { apiVersion: "storage.k8s.io/v1", kind: "CSIDriver", spec: {} }],
    [setsPath, { apiVersion: "apps/v1", kind: "StatefulSet", ...statefulSet }],
    [
      autoscalersPath,
      { apiVersion: "autoscaling/v2", kind: "HorizontalPodAutoscaler", ...autoscaler("own", 1) },
      { conditions: [condition] },
    ],
  ] as const;
  for (const [path, object, status] of ownWrites) {
    t.equal((await call(0, "POST", path, { ...object, metadata: { name: "own" } })).status, 201, path);
    if (status) t.match((await call(0, "PATCH", `${path}/own/status`, { status }, merge)).body, { status });
  }
  await using stack = new AsyncDisposableStack();
  const client = stack.adopt(apiServers.client("test"), (opened) => opened.close());
  const obstacles = async () =>
    (await findRollbackObstacles(client, { triarch: "0.5.0", kubernetes: "1.36" })).obstacles.map(
      ({ kind, name }) => `${kind} ${name}`,
    );
  t.strictSame(await obstacles(), [], "the components' own writes do not stand in the way");
  t.match((await call(1, "POST", podsPath, withBundle)).text, "clusterTrustBundle");
  t.equal((await call(2, "POST", autoscalersPath, autoscaler("zero", 0))).status, 201);
  t.strictSame(await obstacles(), ["Pod p", "HorizontalPodAutoscaler zero"]);
  await call(0, "DELETE", `${podsPath}/p`);
  await call(0, "DELETE", `${autoscalersPath}/zero`);
  t.strictSame(await obstacles(), []);

  await restart(2, released);
  await awaitMinor("36", [0, 1]);
  await t.test("one server is rolled back", (t) => expectSameApi(t, 0, 2));
  for (const i of [1, 0]) await restart(i, released);
  t.notMatch((await call(0, "GET", "/apis/apiregistration.k8s.io/v1/apiservices")).text, "storagemigration");
  for (const [path, { apiVersion, kind }, status] of ownWrites) {
    const strictly = `${path}/own?fieldValidation=Strict&fieldManager=t&dryRun=All`;
    const change = { apiVersion, kind, metadata: { name: "own", labels: { a: "b" } } };
    const apply = { "content-type": "application/apply-patch+yaml" };
    t.equal((await call(0, "GET", path, undefined, { accept: protobuf })).status, 200, `0.5.0 lists ${path}`);
    t.equal((await call(0, "PATCH", strictly, change, apply)).status, 200, "and applies to it");
    // Until its component has written it once, a strict patch finds a field that 0.5.0 does not know.
    await call(0, "PATCH", `${path}/own${status ? "/status" : ""}`, {}, merge);
    t.equal((await call(0, "PATCH", strictly, change, merge)).status, 200, "and patches it strictly");
  }

  await restart(0);
  t.equal((await call(0, "GET", "/version")).body.minor, "36", "a second upgrade begins like the first");
});
