// What a restore takes from the present, and what a copy leaves out.
import t from "tap";
import type { JsonObject } from "@triarch/apimachinery";
import { backupKeys, lastSnapshotKey, snapshotScheduleKey } from "@triarch/backups";
import { decodeHostRecord, encodeHostRecord, type HostRecord } from "@triarch/auth";
import { utf8, utf8Text } from "@triarch/base";
import { settingsOfCopy } from "../src/copy/copy-configuration.ts";
import { copyEditors } from "../src/copy/copy-rows.ts";
import { withdrawDirectoryRequests } from "../src/rows/directory-requests.ts";
import { accessIn, keepAccess } from "../src/present/keep-access.ts";
import { keepPolicy, policyFromArchive } from "../src/present/keep-policy.ts";
import { withCurrentEndpoints } from "../src/namespace/endpoints.ts";
import type { SavedObject } from "../src/namespace/plan.ts";
import { endpointsIn, withdrawEndpoints } from "../src/rows/pod-endpoints.ts";
import { resourceOfKey } from "../src/rows/stored-objects.ts";
import { EditableRows, EditingReview, type RowEditor } from "../src/rows/row-edits.ts";

type Rows = Record<string, Record<string, unknown>>;

const encoded = (rows: Rows) => new Map(Object.entries(rows).map(([key, value]) => [key, utf8(JSON.stringify(value))]));
const core = (kind: string, name: string, rest: object = {}) => ({
  apiVersion: "v1",
  kind,
  metadata: { name, uid: name },
  ...rest,
});
const own = (kind: string, name: string, rest: object) => ({
  ...core(kind, name, rest),
  apiVersion: "triarch.dev/v1alpha1",
});

async function edited(before: Rows, ...editors: readonly RowEditor[]) {
  const review = new EditingReview({ visit: () => undefined, finish: () => new Set() }, editors, undefined);
  for (const [key, value] of encoded(before)) review.visit(key, value);
  const rows = { ...before };
  for (const key of await review.finish()) delete rows[key];
  for (const [key, value] of review.replacements()) rows[key] = JSON.parse(utf8Text(value)) as Rows[string];
  return { rows, report: review.report.join("\n") };
}

t.test("a copy has nothing that leads to the original", async (t) => {
  const original = "203.0.113.7";
  const { rows, report } = await edited(
    {
      [snapshotScheduleKey]: { s3: { endpoint: original } },
      [backupKeys.proposal]: { policy: { s3: { endpoint: original } } },
      [`/registry/masterleases/${original}`]: {},
      "/registry/configmaps/kube-system/triarch-witnesses": { data: { address: original } },
      "/registry/leases/kube-system/triarch-guard-a1": { run: original },
      "/registry/volumeattachments/a": { spec: { nodeName: original } },
      "/registry/services/endpoints/default/kubernetes": { subsets: [original] },
      "/registry/triarch.dev/clusters/default": own("Cluster", "default", {
        spec: { settings: { "virtual-ip": original }, operations: { upgrade: {} } },
      }),
      "/registry/triarch.dev/hosts/s1": own("Host", "s1", { status: { address: original } }),
      "/registry/triarch.dev/nodepools/web": own("NodePool", "web", {
        spec: { size: 1 },
        status: { machines: [original] },
      }),
      "/registry/triarch.dev/drills/d": own("Drill", "d", {
        spec: { schedule: "* * * * *", thresholds: { a: 1 }, later: original },
      }),
      "/registry/services/specs/shop/web": core("Service", "web", {
        spec: { type: "LoadBalancer", loadBalancerIP: original },
        status: { loadBalancer: { ingress: [{ ip: original }] } },
      }),
      "/registry/minions/a1": core("Node", "a1", { status: { addresses: [{ address: original }] } }),
      "/registry/pods/shop/db": core("Pod", "db", {
        spec: { nodeName: original, volumes: [{ persistentVolumeClaim: {} }] },
      }),
      "/registry/resourceslices/gpus": { spec: { nodeName: original } },
      "/registry/resourceclaims/shop/gpu": {
        ...core("ResourceClaim", "gpu", {
          spec: {},
          status: { allocation: { devices: { results: [{ pool: original }] } } },
        }),
        apiVersion: "resource.k8s.io/v1",
      },
      "/registry/pods/shop/model": core("Pod", "model", {
        spec: { nodeName: original, resourceClaims: [{ name: "gpu" }] },
      }),
      "/registry/pods/shop/render": core("Pod", "render", {
        spec: { nodeName: original },
        status: { extendedResourceClaimStatus: { resourceClaimName: "gpu" } },
      }),
      "/registry/persistentvolumes/v": core("PersistentVolume", "v", {
        spec: { persistentVolumeReclaimPolicy: "Delete" },
      }),
    },
    ...copyEditors,
  );
  t.notMatch(JSON.stringify(rows), original);
  t.equal(Object.keys(rows).length, 9);
  t.strictSame(rows[snapshotScheduleKey], { stopped: true });
  t.strictSame(rows["/registry/triarch.dev/drills/d"]?.["spec"], { thresholds: { a: 1 } });
  t.match(JSON.stringify(rows["/registry/persistentvolumes/v"]), /"Retain".*original-volumes/);
  t.match(
    report,
    /backup schedule.*NodePools web.*drills d.*operations upgrade.*shop\/web.*Nodes a1.*volumes v.*ResourceClaims shop\/gpu/s,
  );

  t.strictSame(settingsOfCopy({ "virtual-ip": original, timing: "fast" }), {
    settings: { timing: "fast" },
    leftOut: [`the setting virtual-ip (${original})`],
  });
});

const pod = (name: string, address: string, metadata: object = {}): Rows => ({
  [`/registry/pods/shop/${name}`]: core("Pod", name, {
    metadata: { name, uid: name, ...metadata },
    spec: { nodeName: "a1" },
    status: { phase: "Running", podIP: address, podIPs: [{ ip: address }] },
  }),
});
const [sliceKey, endpointsKey] = ["/registry/endpointslices/shop/web", "/registry/services/endpoints/shop/web"];
function service(addresses: Record<string, string>): Rows {
  const entries = Object.entries(addresses).map(([name, ip]) => ({
    ip,
    ...(name !== "external" && { targetRef: { kind: "Pod", namespace: "shop", name, uid: name } }),
  }));
  const endpoints = entries.map(({ ip, ...rest }) => ({ addresses: [ip], ...rest }));
  return {
    [sliceKey]: { ...core("EndpointSlice", "web", { endpoints }), apiVersion: "discovery.k8s.io/v1" },
    [endpointsKey]: core("Endpoints", "web", entries.length === 0 ? {} : { subsets: [{ addresses: entries }] }),
  };
}

t.test("a copy starts no pod, and has none of the original's tokens", async (t) => {
  const secret = (type: string) => core("Secret", "s", { type, data: { token: "b2xk" } });
  const { rows } = await edited(
    {
      "/registry/namespaces/shop": core("Namespace", "shop"),
      "/registry/secrets/shop/token": secret("kubernetes.io/service-account-token"),
      "/registry/secrets/shop/other": secret("Opaque"),
      ...pod("bound", "10.0.0.2"),
      ...pod("pinned", "10.0.0.3", { managedFields: [{ fieldsV1: { "f:spec": { "f:nodeName": {} } } }] }),
      ...service({ bound: "10.0.0.2" }),
    },
    ...copyEditors,
  );
  t.has(rows["/registry/namespaces/shop"], { metadata: { labels: { "triarch.dev/held": "true" } } });
  const parts = (name: string) => ["spec", "status"].map((part) => rows[`/registry/pods/shop/${name}`]?.[part]);
  t.strictSame(parts("bound"), [{}, { phase: "Pending" }]);
  t.strictSame(parts("pinned"), [{ nodeSelector: { "kubernetes.io/hostname": "a1" } }, { phase: "Pending" }]);
  t.strictSame(rows["/registry/secrets/shop/token"]?.["data"], {});
  t.strictSame(rows["/registry/secrets/shop/other"], secret("Opaque"));
  t.notMatch(JSON.stringify(rows), "10.0.0.");
});

t.test("a restored Service keeps only the addresses that its pods still have", async (t) => {
  const external = "192.0.2.1";
  const pods = { ...pod("kept", "10.0.0.2"), ...pod("deleted", "10.0.0.3"), ...pod("restarted", "10.0.0.4") };
  const past = { ...pods, ...service({ kept: "10.0.0.2", deleted: "10.0.0.3", restarted: "10.0.0.4", external }) };
  const now = service({ kept: "10.0.0.2", later: "10.0.0.3", restarted: "10.0.0.5" });
  const { rows } = await edited(past, withdrawEndpoints(endpointsIn(new EditableRows(encoded(now), undefined))));
  const withdrawn = (name: string): Rows => {
    const key = `/registry/pods/shop/${name}`;
    return { [key]: { ...pods[key], status: { phase: "Running" } } };
  };
  const expected = { ...withdrawn("deleted"), ...withdrawn("restarted"), ...service({ kept: "10.0.0.2", external }) };
  t.strictSame(rows, { ...pods, ...expected });

  const unknown = await edited(
    { ...pod("kept", "10.0.0.2"), ...service({ kept: "10.0.0.2" }) },
    withdrawEndpoints(undefined),
  );
  t.strictSame(unknown.rows, { ...withdrawn("kept"), ...service({}) }, "without a later state, none is known");
});

t.test("a namespace's own endpoints come back without the addresses that their pods have lost", async (t) => {
  const saved = (rows: Rows) =>
    Object.entries(rows).map(([key, object]) => ({ resource: resourceOfKey(key), object }) as SavedObject);
  const live = { ...pod("kept", "10.0.0.2"), ...pod("restarted", "10.0.0.5") };
  const get = async (_collection: string, name: string) =>
    live[`/registry/pods/shop/${name}`] as JsonObject | undefined;
  const before = saved(service({ kept: "10.0.0.2", deleted: "10.0.0.3", restarted: "10.0.0.4" }));
  const lines: string[] = [];
  const after = await withCurrentEndpoints({ get }, before, ({ notes }) =>
    lines.push(...notes.map(({ text }) => text)),
  );
  t.strictSame(after, saved(service({ kept: "10.0.0.2" })));
  t.match(lines, [/10.0.0.3, 10.0.0.4/, /10.0.0.3, 10.0.0.4/]);
});

t.test("a restore brings back no request for an empty directory", async (t) => {
  const volumes = (state: string) => ({
    "/registry/persistentvolumes/new": core("PersistentVolume", "new", {
      metadata: { name: "new", annotations: { "triarch.dev/directory": state } },
    }),
    "/registry/persistentvolumes/old": core("PersistentVolume", "old"),
  });
  t.strictSame((await edited(volumes("requested"), withdrawDirectoryRequests)).rows, volumes("expected"));
});

t.test("the current policy replaces the snapshot's, and an unknown one prunes nothing", async (t) => {
  const clusterKey = "/registry/triarch.dev/clusters/default";
  const past = {
    [snapshotScheduleKey]: { keepCount: 1 },
    [lastSnapshotKey]: {},
    [backupKeys.hold]: {},
    [clusterKey]: own("Cluster", "default", { spec: { backup: { keep: 1 } } }),
  };
  const after = async (found: Parameters<typeof keepPolicy>[0]["found"], isWanted = true) => {
    const { [clusterKey]: cluster, ...rest } = (
      await edited(past, keepPolicy({ found, isWanted, continuesCluster: true }))
    ).rows;
    t.strictSame(cluster?.["spec"], {});
    return rest;
  };
  const current = { policy: '{"keepCount":100}', isHeld: false };
  t.strictSame(await after(current), { [snapshotScheduleKey]: { keepCount: 100 } });
  t.strictSame(await after({ isHeld: false }), {}, "the servers' settings");
  t.strictSame(await after(undefined), { [snapshotScheduleKey]: { keepCount: 1 }, [backupKeys.hold]: {} });
  t.strictSame(await after({ isHeld: true }), { [backupKeys.hold]: {} }, "a hold survives the next restore");
  t.strictSame(await after(current, false), { [backupKeys.hold]: {} }, "--no-schedule");
  const imported = await edited({}, keepPolicy({ found: undefined, isWanted: true, continuesCluster: false }));
  t.strictSame(imported.rows, {}, "an imported cluster has no backups to protect");

  const state = {
    isHeld: false,
    policy: JSON.stringify({ intervalMs: 1e6, keepCount: 1, directory: "/nas", s3: { url: "s3://vault/a" } }),
  };
  t.strictSame(
    ["/nas/", "s3://vault/a/", "/old-copy"].map((source) => policyFromArchive(state, source).isHeld),
    [false, false, true],
  );
});

const recordKey = (name: string) => `/registry/secrets/kube-system/triarch-host-${name}`;
const host = (name: string, change: Partial<HostRecord> = {}, hasNode = true): Rows => ({
  [recordKey(name)]: core("Secret", name, {
    data: encodeHostRecord({ name, role: "agent", address: "", secretHash: "1", nodeUid: name, ...change }),
  }),
  ...(hasNode && { [`/registry/minions/${name}`]: core("Node", name) }),
});
const token = (id: string): Rows => ({ [`/registry/secrets/kube-system/bootstrap-token-${id}`]: core("Secret", id) });
const server = { role: "server" } as const;
const merged = (...parts: Rows[]): Rows => Object.fromEntries(parts.flatMap((part) => Object.entries(part)));
const accessOf = (rows: Rows) => accessIn(new EditableRows(encoded(rows), undefined));
const membersIn = (rows: Rows) =>
  [...accessOf(rows).hosts.values()]
    .filter(({ isRemoved }) => !isRemoved)
    .map(({ record }) => `${record.name}:${record.secretHash}`);

t.test("hosts that were removed or replaced stay out, and the others stay in", async (t) => {
  const past = merged(
    host("kept"),
    host("deleted"),
    host("replaced"),
    host("unknown"),
    host("s2", server),
    host("s3", server),
    token("a"),
    token("b"),
  );
  const now = merged(
    host("kept"),
    host("deleted", {}, false),
    host("replaced", { secretHash: "2" }),
    host("s3", { ...server, secretHash: "" }),
    token("a"),
  );
  const entry = (name: string, issuedAtMs: number, isRemoved?: true) => ({
    id: "1",
    user: "",
    groups: [],
    expiresAtMs: 9,
    issuerPin: "",
    issuedAtMs,
    isRemoved,
    server: { name, member: "" },
  });
  const ledger = [entry("s2", 1, true), entry("s3", 1, true), entry("s3", 2)];
  const { rows, report } = await edited(past, keepAccess(accessOf(now), ledger));
  const { tokens } = accessOf(rows);
  t.strictSame(membersIn(rows), ["kept:1", "replaced:2", "s3:", "unknown:1"]);
  t.strictSame([...tokens], Object.keys(token("a")));
  t.match(report, "deleted, replaced, s2.");
  t.equal(
    decodeHostRecord((rows[recordKey("deleted")]?.["data"] as { host: string }).host)?.nodeUid,
    "",
    "no new Node admits it",
  );
});

t.test("a host that joined after the restored point keeps its membership, or its removal", async (t) => {
  const node = (name: string, uid: string, range: string): Rows => ({
    [`/registry/minions/${name}`]: core("Node", name, {
      metadata: { name, uid },
      spec: { podCIDR: range, podCIDRs: [range], unschedulable: true },
    }),
  });
  const past = merged(
    host("returned", { nodeUid: "" }, false),
    host("joining", { joiningSinceMs: 1, nodeUid: undefined }, false),
    host("rejoined"),
    node("s1", "s1", "10.0.1.0/24"),
  );
  const now = merged(
    host("later"),
    node("later", "later", "10.0.2.0/24"),
    host("colliding"),
    node("colliding", "colliding", "10.0.1.0/24"),
    host("intruder", {}, false),
    host("returned"),
    host("joining"),
    host("rejoined", { nodeUid: "second" }),
    node("rejoined", "second", "10.0.3.0/24"),
    host("s2", server),
  );
  const { rows, report } = await edited(past, keepAccess(accessOf(now), []));
  t.strictSame(membersIn(rows), ["colliding:1", "joining:1", "later:1", "rejoined:1", "returned:1", "s2:1"]);
  t.match(accessOf(rows).hosts.get("intruder"), { isRemoved: true, record: { nodeUid: "" } });
  t.strictSame(rows["/registry/minions/later"], now["/registry/minions/later"]);
  t.strictSame(rows["/registry/minions/colliding"]?.["spec"], { unschedulable: true }, "a pod range has one owner");
  t.equal(rows["/registry/minions/s2"], undefined, "a server's Node is not brought forward");
  t.equal(report, "These agents have joined since, and stay members: colliding, joining, later, rejoined, returned.");
  t.strictSame(membersIn((await edited(past, keepAccess(accessOf(rows), []))).rows), membersIn(rows), "once more");

  const alone = await edited(past, keepAccess(undefined, []));
  t.strictSame(alone.rows, past);
  t.match(alone.report, "No later state");
});

t.test("a removal holds although the present record cannot be decrypted", async (t) => {
  const now = encoded(merged(host("kept"), host("deleted", {}, false)));
  for (const name of ["kept", "deleted"]) now.set(recordKey(name), utf8("k8s:enc:aescbc:v1:lost:0123456789abcdef"));
  const present = accessIn(new EditableRows(now, undefined));
  const { rows, report } = await edited(merged(host("kept"), host("deleted")), keepAccess(present, []));
  t.strictSame(membersIn(rows), ["kept:1"]);
  t.match(report, "new join token: deleted.");
});
