import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readlinkSync } from "node:fs";
import { text } from "node:stream/consumers";
import t from "tap";
import { connectInPod } from "../src/pod-connections.ts";

const skip = spawnSync("unshare", ["--net", "ip", "link", "set", "lo", "up"]).status !== 0 && "needs root and iproute2";
/** Responds after the client's half-close. */
const server = `require("node:net").createServer({ allowHalfOpen: true }, async (socket) => {
  let request = "";
  socket.on("data", (part) => (request += part)).on("end", () => socket.end("got " + request));
}).listen(8080, "127.0.0.1", () => console.log("listening"))`;

t.test("a connection is made in the pod's namespace, and the caller stays in its own", { skip }, async (t) => {
  const pod = spawn("unshare", [
    "--net",
    "sh",
    "-c",
    'ip link set lo up && exec "$0" -e "$1"',
    process.execPath,
    server,
  ]);
  t.teardown(() => void pod.kill());
  await once(pod.stdout, "data");
  const [namespace, own] = [`/proc/${pod.pid}/ns/net`, readlinkSync("/proc/thread-self/ns/net")];
  const { signal } = new AbortController();
  const responses = ["a", "b", "c"].map(async (request) =>
    text((await connectInPod(namespace, 8080, signal)).end(request)),
  );
  t.same(await Promise.all(responses), ["got a", "got b", "got c"]);
  await t.rejects(connectInPod(namespace, 8081, signal), { code: "ECONNREFUSED", address: "127.0.0.1" });
  await t.rejects(connectInPod(namespace, 8080, AbortSignal.abort()), { name: "AbortError" });
  await t.rejects(connectInPod("/dev/null", 8080, signal), /cannot enter/);
  t.equal(readlinkSync("/proc/thread-self/ns/net"), own);
});
