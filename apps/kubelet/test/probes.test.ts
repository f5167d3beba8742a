import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import type { AddressInfo, Server } from "node:net";
import { buffer } from "node:stream/consumers";
import t, { type Test } from "tap";
import type { Container, Probe } from "@triarch/apimachinery";
import { CommandTimeoutError } from "@triarch/cri";
import { systemPlatform } from "@triarch/platform";
import { FakeClock } from "@triarch/test-support";
import { runHook, runProbe, type CheckResult } from "../src/probes/probe-check.ts";
import { ProbeManager } from "../src/probes/probe-manager.ts";

const { signal } = new AbortController();
const failure = { ok: false, failure: "no" };

function target(container: Partial<Container> = {}, error = new Error("engine is down")) {
  const runtime = { exec: () => Promise.reject(error) };
  return { container: { name: "c", ...container }, containerId: "id", podIp: "127.0.0.1", runtime };
}

function probed(
  container: Partial<Container>,
  result: () => CheckResult,
  { ageMs = 0, reported = false, pausedUntilMs = -1, withdrawnUntilMs = 0 } = {},
) {
  const time = new FakeClock();
  const seconds: number[] = [];
  const check = async () => (seconds.push(time.monotonicMs() / 1000), result());
  const manager = new ProbeManager(systemPlatform, {
    clock: time,
    timers: time,
    check,
    hasPausedSince: (sinceMs) => sinceMs <= pausedUntilMs,
    isWithdrawn: () => time.monotonicMs() < withdrawnUntilMs,
    changed: () => undefined,
    failed: () => undefined,
  });
  const startedAtMs = time.nowMs() - ageMs;
  manager.sync([{ ...target(container), startedAtMs, reported: { started: reported, ready: reported } }]);
  return { time, seconds, outcome: () => manager.outcome("id") };
}

async function listen(t: Test, server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => void server.close());
  return (server.address() as AddressInfo).port;
}

t.test("a startup probe gets its whole budget", async (t) => {
  const startupProbe = { periodSeconds: 30, failureThreshold: 3, terminationGracePeriodSeconds: 7 };
  const { time, seconds, outcome } = probed({ startupProbe, livenessProbe: {} }, () => failure);
  await time.pass(59_000);
  t.equal(outcome().failed, undefined);
  await time.pass(100_000);
  // A timer takes at least 1 ms.
  t.same(seconds, [0.001, 30.001, 60.001], "liveness never ran");
  t.match(outcome(), { failed: /failed startup probe/, graceSeconds: 7 });
});

t.test("a probe that fails during a pause is repeated, and not counted", async (t) => {
  const container = { livenessProbe: { failureThreshold: 1 } };
  const { time, outcome } = probed(container, () => failure, { pausedUntilMs: 3_000 });
  await time.pass(3_000);
  t.equal(outcome().failed, undefined);
  await time.pass(300);
  t.match(outcome().failed, /failed liveness probe/);
});

t.test("while a restore stops a container, only its readiness counts", async (t) => {
  const probe = { periodSeconds: 1, failureThreshold: 1 };
  const container = { livenessProbe: probe, readinessProbe: probe };
  const { time, outcome } = probed(container, () => failure, { reported: true, withdrawnUntilMs: 5_000 });
  await time.pass(4_500);
  t.strictSame(outcome(), { started: true, ready: false });
  await time.pass(1_000);
  t.match(outcome().failed, /failed liveness probe/, "the probe goes on if the restore is cancelled");
});

t.test("a restarted kubelet keeps readiness, and counts the delay from the container's start", async (t) => {
  const container = { startupProbe: {}, readinessProbe: { initialDelaySeconds: 20, failureThreshold: 2 } };
  const { time, seconds, outcome } = probed(container, () => failure, { ageMs: 15_000, reported: true });
  await time.pass(14_000);
  t.same(outcome(), { started: true, ready: true });
  await time.pass(1_000);
  t.same([seconds, outcome().ready], [[5, 15], false]);
});

t.test("a failing runtime does not kill containers, but a slow command does", async (t) => {
  const probe = { exec: { command: ["true"] } };
  const [down, slow] = await Promise.all(
    [new Error("down"), new CommandTimeoutError("slow")].map((error) =>
      runProbe(systemPlatform, probe, target({}, error), signal),
    ),
  );
  for (const [result = failure, isKilled] of [
    [down, false],
    [slow, true],
  ] as const) {
    const { time, outcome } = probed({ livenessProbe: {} }, () => result);
    await time.pass(100_000);
    t.equal(outcome().failed !== undefined, isKilled);
  }
});

t.test("HTTP probes follow redirects on the same host only", async (t) => {
  const locations: Record<string, string> = { "/local": "/broken", "/away": "http://localhost/", "/loop": "/loop" };
  const server = createServer(({ url = "", headers }, response) => {
    const location = locations[url];
    if (location !== undefined) response.writeHead(302, { location }).end("Found");
    else if (url !== "/hang") response.writeHead(headers["x-token"] === "a, b" ? 200 : 500).end();
  });
  const port = await listen(t, server);
  const run = (path: string, more: Probe = { timeoutSeconds: 60 }) =>
    runProbe(systemPlatform, { httpGet: { port, path }, ...more }, target(), signal);
  t.same(await run("/local"), { ok: false, failure: "HTTP probe failed with statuscode: 500" });
  t.same(await run("/away"), { ok: true, warning: "Probe terminated redirects, Response body: Found" });
  t.same(
    await runProbe(
      systemPlatform,
      { httpGet: { port, path: "/away", host: "127.0.0.1" }, timeoutSeconds: 60 },
      target(),
      signal,
    ),
    { ok: true, warning: "Probe terminated redirects, Response body: " },
    "the body of a host that the pod names is not shown",
  );
  t.same(await run("/loop"), { ok: false, failure: "stopped after 10 redirects" });
  t.same(await run("/hang", {}), { ok: false, failure: "timed out after 1 s" });
  const httpHeaders = ["a", "b"].map((value) => ({ name: "X-Token", value }));
  t.same(await run("", { httpGet: { port, httpHeaders }, timeoutSeconds: 60 }), { ok: true });
  t.same(
    await runHook(systemPlatform, { httpGet: { port } }, target(), signal, 59_999.5),
    { ok: true },
    "a hook accepts any response",
  );
});

t.test("gRPC probes", async (t) => {
  const long = "s".repeat(200);
  const statuses = new Map([
    ["", 1],
    ["down", 2],
    [long, 1],
  ]);
  const server = createHttp2Server((request, response) => {
    void buffer(request).then((frame) => {
      const status = statuses.get(frame.subarray(frame.length > 135 ? 8 : 7).toString());
      response.addTrailers({ "grpc-status": status === undefined ? "5" : "0" });
      response.end(Buffer.from(status === undefined ? [] : [0, 0, 0, 0, 2, 8, status]));
    });
  });
  const port = await listen(t, server);
  const run = (service: string) =>
    runProbe(systemPlatform, { grpc: { port, service }, timeoutSeconds: 60 }, target(), signal);
  t.same([await run(""), await run(long)], [{ ok: true }, { ok: true }]);
  t.match(await run("down"), { ok: false, failure: "NOT_SERVING" });
  t.match(await run("unknown"), { ok: false, failure: "code 5" });
  await new Promise((resolve) => server.close(resolve));
  t.match(await run(""), { ok: false, failure: "ECONNREFUSED" });
});

t.test("a gRPC probe fails on a compressed, oversized or incomplete response", async (t) => {
  let body = Buffer.alloc(0);
  const server = createHttp2Server((request, response) => {
    request.resume();
    response.addTrailers({ "grpc-status": "0" });
    response.end(body);
  });
  const port = await listen(t, server);
  for (const [bytes, failure] of [
    [[1, 0, 0, 0, 2, 8, 1], "compressed gRPC messages are not supported"],
    [[0, 0, 0x40, 0, 1, 8, 1], "4194305 bytes is too large"],
    [[0, 0, 0, 0, 3, 8, 1], "ended inside a gRPC message"],
  ] as const) {
    body = Buffer.from(bytes);
    t.match(await runProbe(systemPlatform, { grpc: { port }, timeoutSeconds: 60 }, target(), signal), {
      ok: false,
      failure,
    });
  }
  // SERVING, and an unknown field of 2,048 bytes.
  body = Buffer.concat([Buffer.from([0, 0, 0, 8, 5, 8, 1, 0x12, 0x80, 0x10]), Buffer.alloc(2_048)]);
  t.match(await runProbe(systemPlatform, { grpc: { port }, timeoutSeconds: 60 }, target(), signal), { ok: true });
});

t.test("a probe that names another container's port says nothing about this one", async (t) => {
  for (const probe of [{ httpGet: { port: "healthz" } }, { tcpSocket: { port: "healthz" } }])
    t.match(await runProbe(systemPlatform, probe, target(), signal), { ok: false, inconclusive: true });
  const { time, outcome } = probed({ livenessProbe: {} }, () => ({ ...failure, inconclusive: true }));
  await time.pass(100_000);
  t.equal(outcome().failed, undefined);
});
