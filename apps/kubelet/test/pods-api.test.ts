// The Pods API over its socket, with a pod manager that the test plays.
import { mkdtemp, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t, { type Test } from "tap";
import { decodeProtobuf, fieldSchema, inEnvelope, type ValueSchema } from "@triarch/api";
import type { JsonObject, JsonValue, Pod } from "@triarch/apimachinery";
import { grpcCodes, socketClient } from "@triarch/grpc";
import { systemPlatform } from "@triarch/platform";
import { localStatus } from "../src/pods/local-status.ts";
import { podEvents, type PodSource } from "../src/server/pod-events.ts";
import { encodePod } from "../src/server/pod-protobuf.ts";
import { PodsApi, podsMethods } from "../src/server/pods-api.ts";

const decode = (bytes: Uint8Array): Pod => decodeProtobuf(inEnvelope("v1", "Pod", bytes)).object;
const podOf = (uid: string, phase = "Running"): Pod => ({
  metadata: { name: uid, namespace: "ns", uid },
  status: { phase },
});

function fakePods(...initial: readonly Pod[]) {
  const pods = new Map(initial.map((pod) => [pod.metadata?.uid ?? "", pod]));
  const listeners = new Set<(uid: string) => void>();
  const source: PodSource = {
    uids: () => [...pods.keys()].sort(),
    localPod: (uid) => pods.get(uid),
    onChange: (listener) => void listeners.add(listener),
  };
  const set = (uid: string, pod?: Pod): void => {
    if (pod === undefined) pods.delete(uid);
    else pods.set(uid, pod);
    for (const listener of listeners) listener(uid);
  };
  return { source, set };
}

async function serve(t: Test, source: PodSource, isSynced = (): boolean => true) {
  // The test's directory may be too long for a socket's address.
  const folder = await mkdtemp(join(tmpdir(), "pods-api-"));
  const path = join(folder, "pods-api/pods-api.sock");
  const api = new PodsApi(systemPlatform, path, source, isSynced);
  await api.listen();
  const client = socketClient(path);
  t.teardown(async () => {
    client.close();
    await api.close();
    await rm(folder, { recursive: true });
  });
  return { api, client, path };
}

t.test("every field of a pod is encoded as the API's decoder expects", (t) => {
  let count = 0;
  const scalars: Readonly<Record<string, () => JsonValue>> = {
    string: () => `é${count++}`,
    boolean: () => true,
    int32: () => -++count,
    int64: () => 2 ** 40 + count++,
    time: () => "2026-01-02T03:04:05Z",
    quantity: () => "100m",
    intOrString: () => (count++ % 2 === 0 ? "http" : 80),
  };
  const filled = (schema: ValueSchema): JsonValue => {
    if (schema.kind === "list") return [filled(schema.items), filled(schema.items)];
    if (schema.kind === "map") return { a: filled(schema.values), b: filled(schema.values) };
    if (schema.kind === "any") return { "f:a": {} };
    if (schema.kind === "scalar") return scalars[schema.scalar]?.() ?? `no sample of ${schema.scalar}`;
    return Object.fromEntries([...fieldSchema(schema.typeName)].map(([name, { value }]) => [name, filled(value)]));
  };
  const pod = {
    ...(filled({ kind: "object", typeName: "io.k8s.api.core.v1.Pod" }) as JsonObject),
    apiVersion: "v1",
    kind: "Pod",
  };
  t.strictSame(decode(encodePod(pod)), pod);
  t.throws(() => encodePod({ spec: { containers: "a" } } as unknown as Pod), /"a" is not of the type/);
  t.end();
});

t.test("pods are listed and read once the kubelet knows them all", async (t) => {
  let isSynced = false;
  const { client, path } = await serve(t, fakePods(podOf("b"), podOf("a")).source, () => isSynced);
  t.equal((await stat(path)).mode & 0o777, 0o600);
  const early = { code: grpcCodes.failedPrecondition };
  await t.rejects(client.call(podsMethods.list, {}, {}), early);
  await t.rejects(client.call(podsMethods.get, { podUid: "a" }, {}), early);
  await t.rejects(client.call(podsMethods.watch, {}, {}), early);
  isSynced = true;
  t.match((await client.call(podsMethods.list, {}, {})).pods.map(decode), [podOf("a"), podOf("b")]);
  t.match(decode((await client.call(podsMethods.get, { podUid: "b" }, {})).pod), podOf("b"));
  await t.rejects(client.call(podsMethods.get, { podUid: "c" }, {}), { code: grpcCodes.notFound });
});

t.test("a watch sends the pods, a marker and then the changes", async (t) => {
  const { source, set } = fakePods(podOf("a"));
  const { client } = await serve(t, source);
  const events = client.stream(podsMethods.watch, {}, {});
  const next = async (): Promise<string> => {
    const result = await events.next();
    if (result.done === true) return "end";
    const { metadata, status } = decode(result.value.pod);
    return `${result.value.type} ${metadata?.uid ?? ""} ${status?.phase ?? ""}`.trim();
  };
  t.same([await next(), await next()], ["1 a Running", "4"]);
  set("a", podOf("a"));
  set("b", podOf("b", "Pending"));
  t.equal(await next(), "1 b Pending", "a pod that has not changed is not sent");
  set("b", podOf("b"));
  t.equal(await next(), "2 b Running");
  set("a");
  t.equal(await next(), "3 a");
  await events.return(undefined);
});

t.test("a slow watcher skips to the newest state", async (t) => {
  const { source, set } = fakePods(podOf("a"));
  const stop = new AbortController();
  const events = podEvents(source, stop.signal);
  await events.next();
  for (const phase of ["Pending", "Failed"]) set("a", podOf("a", phase));
  set("brief", podOf("brief"));
  set("brief");
  t.match(
    [await events.next(), await events.next()],
    [{ value: { type: "synced" } }, { value: { type: "modified", pod: podOf("a", "Failed") } }],
  );
  const last = events.next();
  stop.abort();
  t.equal((await last).done, true);
});

t.test("a socket that was removed is restored, unless the API is closed", async (t) => {
  const { api, client, path } = await serve(t, fakePods().source);
  await rm(join(path, ".."), { recursive: true });
  await api.listen();
  t.same(await client.call(podsMethods.list, {}, {}), { pods: [] });
  await api.close();
  await api.listen();
  await t.rejects(stat(path));
});

t.test("the kubelet's own conditions do not wait for the API, and a stored Ready is not trusted", (t) => {
  const gate = { type: "example.com/gate", status: "True" };
  const stored = {
    conditions: [{ type: "Ready", status: "True" }, { type: "PodResizePending", status: "True" }, gate],
  };
  const unready = { type: "Ready", status: "False" };
  t.same(localStatus(stored, { conditions: [unready] }).conditions, [unready, gate]);
  t.match(localStatus(stored, undefined), {
    phase: "Pending",
    conditions: [{ ...unready, reason: "ContainersNotReady" }],
  });
  t.end();
});
