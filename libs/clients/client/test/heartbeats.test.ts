import { setImmediate as nextTurn } from "node:timers/promises";
import t, { type Test } from "tap";
import { heartbeatPeriodMs } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { FakeClock } from "@triarch/test-support";
import { HealthMonitor } from "../src/health-monitor.ts";
import type { HeartbeatHandlers } from "../src/heartbeats.ts";

const stepMs = 50;

/** A monitor of two servers, of which the test controls the first. */
function start(t: Test, { hasHeartbeats = true } = {}) {
  const clock = new FakeClock();
  const server = { probes: 0, subscriptions: 0, isHung: false, isReady: true, unhealthyAtMs: Infinity };
  const streams = new Map<string, HeartbeatHandlers>();
  const end = (url: string) => {
    const handlers = streams.get(url);
    streams.delete(url);
    handlers?.onEnd();
  };
  const monitor = new HealthMonitor({ ...systemPlatform, timers: clock }, ["a", "b"], {
    clock,
    rng: seededRng(1),
    probe: (url) => {
      if (url === "b") return Promise.resolve(true);
      server.probes += 1;
      return server.isHung ? new Promise(() => undefined) : Promise.resolve(server.isReady);
    },
    subscribe: (url, handlers) => {
      if (url === "a") server.subscriptions += 1;
      streams.set(url, handlers);
      if (!hasHeartbeats) queueMicrotask(() => end(url));
      return () => end(url);
    },
    onChange: (url, healthy) => {
      if (url === "a" && !healthy) server.unhealthyAtMs = clock.monotonicMs();
    },
  });
  const close = () => monitor.close();
  t.teardown(close);
  monitor.start();
  const runUntil = async (untilMs: number) => {
    while (clock.monotonicMs() < untilMs) {
      clock.advance(stepMs);
      for (const [url, handlers] of clock.monotonicMs() % heartbeatPeriodMs === 0 ? streams : []) {
        if (url === "b" || !server.isHung) handlers.onHeartbeat();
      }
      await nextTurn();
    }
  };
  return { monitor, server, streams, end, runUntil, close };
}

t.test("heartbeats replace nearly all probes", async (t) => {
  const { server, runUntil } = start(t);
  await runUntil(60_000);
  t.match(server, { probes: 3, subscriptions: 1, unhealthyAtMs: Infinity });
});

t.test("a server without heartbeats is polled, and subscribed to rarely", async (t) => {
  const { server, runUntil } = start(t, { hasHeartbeats: false });
  await runUntil(60_000);
  t.match(server, { probes: 120, subscriptions: 12, unhealthyAtMs: Infinity });
});

t.test("a hang is detected within the same time as by polling", async (t) => {
  for (let hangAtMs = 3_000; hangAtMs < 3_500; hangAtMs += stepMs) {
    const { server, runUntil, close } = start(t);
    await runUntil(hangAtMs);
    server.isHung = true;
    await runUntil(6_000);
    t.ok(server.unhealthyAtMs - hangAtMs <= 500 + 450, `after ${server.unhealthyAtMs - hangAtMs} ms`);
    close();
  }
});

t.test("the end of a stream causes a probe at once, and a server that returns is subscribed to again", async (t) => {
  const { server, end, runUntil } = start(t);
  await runUntil(10_000);
  server.isReady = false;
  end("a");
  await nextTurn();
  t.equal(server.unhealthyAtMs, 10_000);
  await runUntil(12_000);
  t.equal(server.subscriptions, 1);
  server.isReady = true;
  await runUntil(13_000);
  t.equal(server.subscriptions, 2);
});

t.test("a subscription ends with its server's membership, and with the monitor", async (t) => {
  const { monitor, streams, runUntil } = start(t);
  await runUntil(2_000);
  monitor.balancer.setServers(["b"]);
  await runUntil(3_000);
  t.strictSame([...streams.keys()], ["b"]);
  monitor.close();
  t.equal(streams.size, 0);
});
