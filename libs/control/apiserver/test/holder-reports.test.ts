// The holder records: which kubelet may start a pod with an identity or a single-writer claim.
import t, { type Test } from "tap";
import type { Lease } from "@triarch/apimachinery";
import { holderIdOf } from "@triarch/auth";
import {
  anyMachineOf,
  holderAnnotation,
  holderLabel,
  holderLease,
  holderRecordOf,
  holderReportPath,
  reportedPodsMax,
  type HolderResponse,
  type PodName,
} from "@triarch/failover";
import { pod, startTestServer } from "./support/test-server.ts";

const pods = "/api/v1/namespaces/default/pods";
const leasesIn = (namespace: string) => `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases`;
const merge = { "content-type": "application/merge-patch+json" };
const ofSet = [{ apiVersion: "apps/v1", kind: "StatefulSet", name: "db", uid: "u", controller: true }];

async function started(t: Test) {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const machine = async (node: string, secret = "secret") => {
    const client = await server.clientOf(`system:node:${node}`, ["system:nodes"]);
    const id = holderIdOf({ node, secret });
    await call("DELETE", `/api/v1/nodes/${node}`);
    const status = { conditions: [{ type: "Ready", status: "True" }] };
    await call("POST", "/api/v1/nodes", { metadata: { name: node, annotations: { [holderAnnotation]: id } }, status });
    let version = "";
    const send = async (running: PodName[], wanted: PodName[], at = version) => {
      const { body } = await client("POST", holderReportPath, { node, secret, version: at, running, wanted });
      const response = body as unknown as HolderResponse;
      version = response.version;
      return response;
    };
    /** @returns why the wanted pod waits, or "starts" */
    const report = async (running: PodName[], wanted?: PodName): Promise<string> => {
      const response = await send(running, wanted === undefined ? [] : [wanted]);
      if (response.kind === "outdated") return report(running, wanted);
      return response.obstacles[wanted?.uid ?? ""] ?? "starts";
    };
    const heartbeat = async () => {
      await call("DELETE", `${leasesIn("kube-node-lease")}/${node}`);
      await call("POST", leasesIn("kube-node-lease"), { metadata: { name: node } });
    };
    return { id, client, send, report, heartbeat };
  };
  const create = async (name: string, nodeName: string, claimName?: string): Promise<PodName> => {
    const volumes = claimName === undefined ? [] : [{ name: "v", persistentVolumeClaim: { claimName } }];
    const metadata = { name, ownerReferences: name.startsWith("db-") ? ofSet : [] };
    const { body } = await call("POST", pods, { ...pod(name, { nodeName, volumes }), metadata });
    return { namespace: "default", name, uid: (body["metadata"] as { uid: string }).uid };
  };
  const claim = async (name: string, mode: string, source: object = { nfs: { server: "nas", path: "/" } }) => {
    const [accessModes, size] = [[mode], { storage: "1Gi" }];
    await call("POST", "/api/v1/persistentvolumes", {
      metadata: { name },
      spec: { accessModes, capacity: size, ...source },
    });
    const spec = { accessModes, volumeName: name, resources: { requests: size } };
    await call("POST", "/api/v1/namespaces/default/persistentvolumeclaims", { metadata: { name }, spec });
  };
  const records = async () => {
    const { body } = await call("GET", `${leasesIn("kube-system")}?labelSelector=${holderLabel}`);
    return (body["items"] as readonly Lease[]).map((lease) => holderRecordOf(lease)!);
  };
  const forget = (id: string, node: string, mayBeLost = false) =>
    call(
      "POST",
      leasesIn("kube-system"),
      holderLease({ id, node, pods: [], unknown: { mayBeLost, hasPastTaint: false } }),
    );
  const forceDelete = ({ name }: PodName) => call("DELETE", `${pods}/${name}?gracePeriodSeconds=0`);
  return {
    server,
    call,
    machine,
    create,
    claim,
    records,
    forget,
    forceDelete,
    a: await machine("a"),
    b: await machine("b"),
  };
}

t.test("a name stays held when its pod and its Node are gone, until the machine reports", async (t) => {
  const { call, machine, create, records, forceDelete, a, b } = await started(t);
  const first = await create("db-0", "a");
  t.equal(await a.report([], first), "starts");
  await forceDelete(first);
  await call("DELETE", "/api/v1/nodes/a");
  const second = await create("db-0", "b");
  t.match(await b.report([], second), /an earlier pod of its name may still run on a/);
  t.equal(await b.report([], await create("db-1", "b")), "starts", "another name");

  await (await machine("a", "another machine")).report([]);
  t.match(await b.report([], second), /may still run on a/, "a new machine of that name says nothing of the old one");
  await a.report([first]);
  t.match(await b.report([], second), /may still run on a/, "it is still stopping");
  await a.report([]);
  t.equal(await b.report([], second), "starts");
  await b.report([]);
  t.strictSame(await records(), [], "no record is left");
});

t.test("only pods that both stay share a claim, once the first one's node has shown that it is alive", async (t) => {
  const { call, create, claim, forceDelete, a, b } = await started(t);
  await claim("data", "ReadWriteOnce");
  const first = await create("first", "a", "data");
  await a.heartbeat();
  t.equal(await a.report([], first), "starts");
  const second = await create("second", "b", "data");
  const waits = /default\/first, which has its claim, may still run on a/;
  t.match(await b.report([], second), waits, "the heartbeat is older than the pod");
  await a.heartbeat();
  t.equal(await b.report([], second), "starts");
  await b.report([]);
  await call("DELETE", `${pods}/first`);
  t.match(await b.report([], second), waits, "the first is being deleted");
  await forceDelete(first);
  t.match(await b.report([], second), waits, "the first has no object");
});

t.test("the volume decides whether a claim is held", async (t) => {
  const { create, claim, a, b } = await started(t);
  const onA = { key: "kubernetes.io/hostname", operator: "In", values: ["a"] };
  await claim("many", "ReadWriteMany");
  await claim("one", "ReadWriteOncePod", { csi: { driver: "d.example.com", volumeHandle: "1" } });
  await claim("local", "ReadWriteOnce", {
    local: { path: "/data" },
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [onA] }] } },
  });
  const outcomes: string[] = [];
  for (const name of ["many", "local", "one"]) {
    await a.report([], await create(`${name}-a`, "a", name));
    const second = await create(`${name}-b`, "b", name);
    await a.heartbeat();
    outcomes.push(await b.report([], second));
  }
  t.match(outcomes, ["starts", "starts", /may still run on a/]);
});

t.test("of rivals that report at once, at most one starts", async (t) => {
  const { create, claim, a, b } = await started(t);
  for (let round = 0; round < 10; round++) {
    await claim(`c${round}`, "ReadWriteOncePod", { csi: { driver: "d.example.com", volumeHandle: `${round}` } });
    const [first, second] = [await create(`a${round}`, "a", `c${round}`), await create(`b${round}`, "b", `c${round}`)];
    const outcomes = await Promise.all([a.report([], first), b.report([], second)]);
    t.not(outcomes.join(), "starts,starts");
    // Two that have both been refused withdraw, and one of them then starts.
    if (!outcomes.includes("starts"))
      t.ok([await a.report([], first), await b.report([], second)].includes("starts"), "no deadlock");
  }
});

t.test("a report that was delayed does not undo a later grant", async (t) => {
  const { create, records, a } = await started(t);
  const held = await create("db-0", "a");
  const { version } = await a.send([held], []);
  t.match(await a.send([], [held]), { kind: "recorded" });
  t.match(await a.send([], [], version), { kind: "outdated" });
  t.match(await records(), [{ pods: [{ name: "db-0" }] }]);
});

t.test("after a restore, no such pod starts until every machine has stopped what the API lacks", async (t) => {
  const { create, claim, records, forget, a, b } = await started(t);
  await claim("many", "ReadWriteMany");
  await Promise.all([forget(a.id, "a"), forget(b.id, "b")]);
  const [past, kept, shared] = [await create("db-0", "a"), await create("db-1", "b"), await create("web", "a", "many")];
  const later = { namespace: "default", name: "db-0", uid: "of-the-lost-history" };
  t.match(await a.report([], past), /b has not reported its pods since the cluster was restored/);
  t.equal(await a.report([], shared), "starts", "a pod that may run twice");
  t.match(await b.report([kept, later], await create("db-2", "b")), /still stopping pods/);
  t.match(await a.report([], past), /b has not reported/);
  await b.report([kept]);
  t.equal(await a.report([], past), "starts");
  t.same((await records()).flatMap(({ pods }) => pods.map(({ name }) => name)).sort(), ["db-0", "db-1"]);
});

t.test("a new machine settles an unknown one of its name only if that may be lost, or had no id", async (t) => {
  const { machine, records, forget } = await started(t);
  await Promise.all([forget("1", "lost", true), forget("2", "living"), forget(anyMachineOf("old"), "old")]);
  for (const name of ["lost", "living", "old"]) await (await machine(name)).report([]);
  t.same(
    (await records()).map(({ node }) => node),
    ["living"],
  );
});

t.test("a node holds only its own pods, and nobody else reports for it", async (t) => {
  const { server, call, create, records, a, b } = await started(t);
  const foreign = await create("db-0", "b");
  t.match(await a.report([foreign], foreign), /the API does not have it on this node/);
  t.strictSame(await records(), []);
  t.equal(await b.report([], foreign), "starts");

  const release = { node: "b", secret: "secret", version: "", running: [], wanted: [] };
  t.equal((await a.client("POST", holderReportPath, release)).statusCode, 403);
  t.equal((await (await server.clientOf("tenant", []))("POST", holderReportPath, release)).statusCode, 403);
  const lease = `${leasesIn("kube-system")}/triarch-holder-${b.id}`;
  t.equal((await b.client("DELETE", lease)).statusCode, 403);
  const tooMany = Array.from({ length: reportedPodsMax + 1 }, () => foreign);
  for (const body of [[], { ...release, running: [null] }, { ...release, wanted: tooMany }, { ...release, secret: 1 }])
    t.equal((await b.client("POST", holderReportPath, body)).statusCode, 400);

  await call("PATCH", lease, { metadata: { annotations: { "triarch.dev/holder-record": "{" } } }, merge);
  t.match(await a.report([], await create("db-1", "a")), /b has not reported/, "a damaged record may hold any pod");
});
