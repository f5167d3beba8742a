import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readlinkSync } from "node:fs";
import { readlink } from "node:fs/promises";
import { text } from "node:stream/consumers";
import { Worker } from "node:worker_threads";
import t, { type Test } from "tap";
import { connectInPod } from "../src/pod-connections/connect.ts";
import { SocketThread } from "../src/pod-connections/socket-thread.ts";

const skip = spawnSync("unshare", ["--net", "ip", "link", "set", "lo", "up"]).status !== 0 && "needs root and iproute2";
/** Responds after the client's half-close. */
const server = `require("node:net").createServer({ allowHalfOpen: true }, async (socket) => {
  let request = "";
  socket.on("data", (part) => (request += part)).on("end", () => socket.end("got " + request));
}).listen(8080, "127.0.0.1", () => console.log("listening"))`;

/** Reports each namespace in which it has seen the process. */
const watcher = `const { parentPort, workerData: stop } = process.getBuiltinModule("node:worker_threads");
const { readlinkSync } = process.getBuiltinModule("node:fs");
const seen = new Set();
parentPort.postMessage("watching");
while (Atomics.load(stop, 0) === 0) seen.add(readlinkSync("/proc/self/ns/net"));
parentPort.postMessage(seen)`;
const { signal } = new AbortController();

/** @returns the file of its network namespace */
async function startPod(t: Test) {
  const script = 'ip link set lo up && exec "$0" -e "$1"';
  const pod = spawn("unshare", ["--net", "sh", "-c", script, process.execPath, server]);
  t.teardown(() => void pod.kill());
  await once(pod.stdout, "data");
  return `/proc/${pod.pid}/ns/net`;
}

t.test("a connection is made in the pod's namespace", { skip }, async (t) => {
  const namespace = await startPod(t);
  const responses = ["a", "b", "c"].map(async (request) =>
    text((await connectInPod(namespace, 8080, signal)).end(request)),
  );
  t.same(await Promise.all(responses), ["got a", "got b", "got c"]);
  await t.rejects(connectInPod(namespace, 8081, signal), { code: "ECONNREFUSED", address: "127.0.0.1" });
  await t.rejects(connectInPod(namespace, 8080, AbortSignal.abort()), { name: "AbortError" });
  await t.rejects(connectInPod("/dev/null", 8080, signal), /cannot enter/);
  await t.rejects(connectInPod("/proc/0/ns/net", 8080, signal), /ENOENT/);
});

t.test("the process is never seen in a pod's namespace while it connects, nor left in one", { skip }, async (t) => {
  const [namespace, own] = [await startPod(t), readlinkSync("/proc/self/ns/net")];
  const stop = new Int32Array(new SharedArrayBuffer(4));
  const watching = new Worker(watcher, { eval: true, workerData: stop });
  t.teardown(() => void Atomics.store(stop, 0, 1));
  await once(watching, "message");
  const connectOften = async () => {
    for (let round = 0; round < 25; round++) await text((await connectInPod(namespace, 8080, signal)).end());
  };
  await Promise.all(Array.from({ length: 8 }, connectOften));
  Atomics.store(stop, 0, 1);
  const [seen] = (await once(watching, "message")) as [Set<string>];
  for (const thread of readdirSync("/proc/self/task"))
    seen.add(await readlink(`/proc/self/task/${thread}/ns/net`).catch(() => own)); // It may have ended.
  t.same([...seen], [own]);
});

t.test("an idle thread ends, and the next request starts another", { skip }, async (t) => {
  const request = { namespace: await startPod(t), host: "127.0.0.1" };
  const thread = new SocketThread(50);
  for (let round = 0; round < 2; round++) {
    const ended = once(process, "worker").then(([worker]) => once(worker as Worker, "exit"));
    using socket = await thread.bind(request, signal);
    await ended;
    t.equal(socket.address().address, "127.0.0.1", "the socket outlives the thread");
  }
});

t.test("a request that is aborted while it waits does not disturb the next one", { skip }, async (t) => {
  const [namespace, thread, abort] = [await startPod(t), new SocketThread(50), new AbortController()];
  const aborted = thread.bind({ namespace, host: "127.0.0.1" }, abort.signal);
  const next = thread.bind({ namespace, host: "127.0.0.2" }, signal);
  abort.abort();
  await t.rejects(aborted, { name: "AbortError" });
  using socket = await next;
  t.equal(socket.address().address, "127.0.0.2");
});
