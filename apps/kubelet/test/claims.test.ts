// The kubelet's side of dynamic resource allocation, with drivers on real sockets and an API in memory.
import { mkdtempDisposableSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t, { type Test } from "tap";
import type { Container, Pod, ResourceV1ResourceClaim } from "@triarch/apimachinery";
import { systemPlatform } from "@triarch/platform";
import { FakeClock, waitFor } from "@triarch/test-support";
import { admissionFailure } from "../src/admission/node-fit.ts";
import { ClaimManager, type ClaimManagerOptions } from "../src/devices/claims/claim-manager.ts";
import { cdiKind, claimSpec, reservedStatus, startClaimDriver } from "./support/claim-driver.ts";

const { signal } = new AbortController();
const gpu = "gpu.example.com";

function podWith(uid: string, ...claims: string[]): Pod {
  const resourceClaims = claims.map((name) => ({ name, resourceClaimName: name }));
  return { metadata: { namespace: "n", name: uid, uid }, spec: { containers: [], resourceClaims } };
}

const using = (name: string, request = ""): Container => ({ name: "c", resources: { claims: [{ name, request }] } });

function nodeFor(t: Test, { callTimeoutMs }: { readonly callTimeoutMs?: number } = {}) {
  const resources = new AsyncDisposableStack();
  t.teardown(() => resources.disposeAsync());
  const dataDir = resources.use(mkdtempDisposableSync(join(tmpdir(), "claims-"))).path;
  const time = new FakeClock(0);
  const claims = new Map<string, ResourceV1ResourceClaim>();
  /** The driver of each slice, by name. */
  const slices = new Map<string, string>();
  const client = {
    get: async (_ref: unknown, { name }: { name: string }) => claims.get(name) ?? Promise.reject(new Error("no claim")),
    list: async () => ({ items: [...slices].map(([name, driver]) => ({ metadata: { name }, spec: { driver } })) }),
    delete: async (_ref: unknown, { name }: { name: string }) => slices.delete(name),
  } as unknown as ClaimManagerOptions["client"];
  const logger = { debug() {}, info() {}, warn() {} };
  let sockets = 0;
  return {
    time,
    claims,
    slices,
    file: join(dataDir, "claims.json"),
    reserve(name: string, podUids: readonly string[], { driver = gpu, uid = name, devices = name } = {}): void {
      const status = reservedStatus(driver, devices, podUids);
      claims.set(name, { metadata: { namespace: "n", name, uid }, spec: claimSpec, status });
    },
    async start(): Promise<ClaimManager> {
      const options = { client, dataDir, nodeName: "w1", clock: time, timers: time, logger, callTimeoutMs };
      const manager = new ClaimManager(systemPlatform, options);
      await manager.start();
      return resources.adopt(manager, () => manager.close());
    },
    async plug(manager: ClaimManager, name = gpu, version: "v1" | "v1beta1" = "v1") {
      const driver = await startClaimDriver(join(dataDir, `${sockets++}.sock`), name, version);
      resources.defer(() => driver.close());
      return Object.assign(driver, { registration: manager.connect(driver.endpoint) });
    },
  };
}

t.test("a shared claim is prepared once, and unprepared after its last pod, also across a restart", async (t) => {
  const node = nodeFor(t);
  const [one, two] = [podWith("one", "x", "y"), podWith("two", "x")];
  node.reserve("x", ["one", "two"]);
  node.reserve("y", ["one"]);
  const first = await node.start();
  const before = await node.plug(first, gpu, "v1beta1");
  await Promise.all([first.prepare(one, false, signal), first.prepare(one, false, signal)]);
  await first.prepare(two, false, signal);
  t.same(before.calls, ["prepare x,y"]);
  first.close();

  const second = await node.start();
  const api = new Map(node.claims);
  node.claims.clear();
  await second.prepare(two, true, signal);
  const namesOf = (container: Container) => second.devicesOf(two, container).flatMap(({ device }) => device.cdiNames);
  t.same(namesOf(using("x")), [`${cdiKind}=a`, `${cdiKind}=b`], "a container restarts without the API and the driver");
  t.same([namesOf(using("x", "b")), namesOf({ name: "c" }), namesOf(using("y"))], [[`${cdiKind}=b`], [], []]);

  for (const [name, claim] of api) node.claims.set(name, claim);
  const after = await node.plug(second);
  await second.prepare(two, false, signal);
  await second.release("one");
  t.same([...second.podUids()], ["two"]);
  await second.release("two");
  t.same(after.calls, ["prepare x", "unprepare y", "unprepare x"], "a new sandbox may follow a reboot");
  t.same(JSON.parse(await readFile(node.file, "utf8")), { formatVersion: 1, claims: [] });
});

t.test("a pod waits for a claim that is not its own, and holds nothing meanwhile", async (t) => {
  const node = nodeFor(t);
  const manager = await node.start();
  const prepare = (pod: Pod) => manager.prepare(pod, false, signal);
  const pod = podWith("p", "x");
  await t.rejects(prepare(pod), /cannot read ResourceClaim x/);
  node.claims.set("x", { spec: claimSpec });
  await t.rejects(prepare(pod), /is not allocated/);
  node.reserve("x", ["other"]);
  await t.rejects(prepare(pod), /is not allowed to use ResourceClaim x/);
  node.reserve("x", ["p"]);
  await t.rejects(prepare(pod), /DRA driver gpu.example.com is not registered/);
  const spec = { containers: [], resourceClaims: [{ name: "t", resourceClaimTemplateName: "t" }] };
  await t.rejects(prepare({ ...pod, spec }), /has not been created from its template/);
  const generated = (more: object): Pod => ({
    ...pod,
    spec,
    status: { resourceClaimStatuses: [{ name: "t", ...more }] },
  });
  await t.rejects(prepare(generated({ resourceClaimName: "x" })), /was not created for this pod/);
  await t.resolves(prepare(generated({})), "an entry may need no claim");
  t.equal(manager.holds("p"), false);
  t.throws(
    () => manager.connect({ name: gpu, socketPath: "/none", versions: ["v1alpha4.Node"] }),
    /needs v1.DRAPlugin/,
  );
});

t.test("a failed call is repeated, and a claim's successor waits for it", async (t) => {
  const node = nodeFor(t);
  const manager = await node.start();
  const driver = await node.plug(manager);
  const [old, next] = [podWith("old", "x", "y"), podWith("next", "x")];
  for (const name of ["x", "y"]) node.reserve(name, ["old"]);
  driver.failing.add("x");
  await t.rejects(manager.prepare(old, false, signal), /NodePrepareResources .* failed for ResourceClaim x: injected/);
  await t.rejects(manager.prepare(old, true, signal), /injected/, "no container starts without its claim");
  await t.rejects(manager.release("old"), /NodeUnprepareResources .* failed for ResourceClaim x/);
  t.equal(manager.holds("old"), true, "the failed call may have prepared a part");
  node.reserve("x", ["next"], { uid: "x2" });
  await t.rejects(manager.prepare(next, false, signal), /same name x and different UID/);
  node.reserve("x", ["next"], { devices: "other" });
  await t.rejects(manager.prepare(next, false, signal), /devices of an earlier allocation/);
  driver.failing.clear();
  await manager.release("old");
  await manager.prepare(next, false, signal);
  t.same(driver.calls, ["prepare x,y", "prepare x", "unprepare x,y", "unprepare x", "prepare x"]);
});

t.test("after a restore and a reboot, a pod gets the devices that the API names", async (t) => {
  const node = nodeFor(t);
  const pod = podWith("p", "x");
  node.reserve("x", ["p"]);
  const first = await node.start();
  await node.plug(first);
  await first.prepare(pod, false, signal);
  node.reserve("x", ["p"], { devices: "other" });
  const second = await node.start();
  const driver = await node.plug(second);
  await second.prepare(pod, false, signal);
  t.same(driver.calls, ["unprepare x", "prepare x"]);
});

t.test("a driver that hangs holds up only its own pods, until its timeout", async (t) => {
  const node = nodeFor(t);
  const manager = await node.start();
  const [hung, other] = [await node.plug(manager), await node.plug(manager, "nic.example.com")];
  const gate = Promise.withResolvers<void>();
  hung.gate = gate.promise;
  node.reserve("x", ["both"]);
  node.reserve("nic", ["both", "free"], { driver: "nic.example.com" });
  const waiting = manager.prepare(podWith("both", "x", "nic"), false, signal);
  await waitFor(() => hung.calls[0], { what: "the driver is called" });
  t.match(await readFile(node.file, "utf8"), '"name":"x"', "the claim is on disk before the call");
  await manager.prepare(podWith("free", "nic"), false, signal);
  await manager.release("free");
  t.same(other.calls, ["prepare nic"]);
  gate.resolve();
  await waiting;

  const impatient = nodeFor(t, { callTimeoutMs: 20 });
  const second = await impatient.start();
  (await impatient.plug(second)).gate = new Promise(() => undefined);
  impatient.reserve("x", ["p"]);
  await t.rejects(second.prepare(podWith("p", "x"), false, signal), /did not respond to "NodePrepareResources"/);
});

t.test("the newer of two plugins gets the calls, and the slices go 30 s after the last", async (t) => {
  const node = nodeFor(t);
  node.slices.set("stale", "gone.example.com").set("live", gpu);
  const manager = await node.start();
  node.slices.set("central", "central.example.com");
  const pod = podWith("p", "x");
  const healthIs = (health: string) =>
    waitFor(() => manager.healthOf(pod, using("x", "a"))[0]?.resources?.[0]?.health === health || undefined, {
      what: health,
    });
  node.reserve("x", ["p"]);
  const older = await node.plug(manager);
  await manager.prepare(pod, false, signal);
  older.report("x-a", 1);
  await healthIs("Healthy");
  const newer = await node.plug(manager);
  newer.report("x-a", 2);
  await healthIs("Unhealthy");
  await manager.release("p");
  await manager.prepare(pod, false, signal);
  t.same([older.calls, newer.calls], [["prepare x"], ["unprepare x", "prepare x"]]);

  await newer.close();
  await healthIs("Healthy");
  await node.time.pass(31_000);
  t.same([...node.slices.keys()], ["live", "central"], "only a driver that had slices at the start has lost them");
  await manager.release("p");
  t.equal(older.calls.at(-1), "unprepare x", "a plugin that has exited is passed over");
  older.registration.close();
  await node.time.pass(29_000);
  t.ok(node.slices.has("live"));
  await node.time.pass(2_000);
  t.same([...node.slices.keys()], ["central"]);
});

t.test("a device's health is unknown until it is reported, and 30 s after that", async (t) => {
  const node = nodeFor(t);
  const manager = await node.start();
  const changed: string[] = [];
  manager.subscribe((uid) => changed.push(uid), signal);
  const driver = await node.plug(manager);
  const pod = podWith("p", "x");
  node.reserve("x", ["p"]);
  await manager.prepare(pod, false, signal);
  const health = () => manager.healthOf(pod, using("x", "a"));
  const status = (more: object) => [{ name: "claim:x/a", resources: [{ resourceID: `${cdiKind}=a`, ...more }] }];
  t.same(health(), status({ health: "Unknown" }));
  driver.report("x-a", 2, "é".repeat(1_000));
  await waitFor(() => changed[0], { what: "the pod is told" });
  t.same(health(), status({ health: "Unhealthy", message: `${"é".repeat(510)}...` }));
  await node.time.pass(30_001);
  t.same([health(), changed], [status({ health: "Unknown" }), ["p", "p"]]);
});

t.test("an extended resource from a claim reaches its container, and needs none of the node's capacity", async (t) => {
  const node = nodeFor(t);
  const manager = await node.start();
  await node.plug(manager);
  const resourceName = "example.com/gpu";
  const container = { name: "c", resources: { requests: { [resourceName]: "1" } } };
  const requestMappings = [{ containerName: "c", resourceName, requestName: "b" }];
  const plain: Pod = { metadata: { namespace: "n", uid: "p" }, spec: { containers: [container] } };
  const pod = { ...plain, status: { extendedResourceClaimStatus: { resourceClaimName: "x", requestMappings } } };
  node.reserve("x", ["p"]);
  await manager.prepare(pod, false, signal);
  t.match(manager.devicesOf(pod, container), { length: 1, 0: { device: { name: "x-b" } } });
  t.same(manager.devicesOf(pod, { name: "other" }), []);
  const input = { node: { status: { allocatable: { pods: "9", [resourceName]: "0" } } }, others: [] };
  const reasonOf = (given: Pod) => admissionFailure(given, { ...input, allowedUnsafeSysctls: [] })?.reason;
  t.same([reasonOf(pod), reasonOf(plain)], [undefined, `OutOf${resourceName}`]);
});

t.test("a damaged file is set aside, and that of a later release is left alone", async (t) => {
  const node = nodeFor(t);
  await writeFile(node.file, '{"formatVersion":2}');
  await t.rejects(node.start(), /format version 2/);
  for (const text of ['{"formatVersion":1,"claims":[null]}', "null", "{"]) {
    await writeFile(node.file, text);
    t.same([...(await node.start()).podUids()], []);
    t.equal(await readFile(`${node.file}.damaged`, "utf8"), text);
  }
});
