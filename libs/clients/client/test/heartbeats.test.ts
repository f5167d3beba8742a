import { setImmediate as nextTurn } from "node:timers/promises";
import t, { type Test } from "tap";
import { heartbeatPeriodMs } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { FakeClock } from "@triarch/time";
import { HealthMonitor } from "../src/health-monitor.ts";
import type { HeartbeatHandlers } from "../src/heartbeats.ts";

const stepMs = 50;

/** A monitor of two masters, of which the test controls the first. */
function start(t: Test, { hasHeartbeats = true } = {}) {
  const clock = new FakeClock();
  const master = { probes: 0, subscriptions: 0, isHung: false, isReady: true, unhealthyAtMs: Infinity };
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
      master.probes += 1;
      return master.isHung ? new Promise(() => undefined) : Promise.resolve(master.isReady);
    },
    subscribe: (url, handlers) => {
      if (url === "a") master.subscriptions += 1;
      streams.set(url, handlers);
      if (!hasHeartbeats) queueMicrotask(() => end(url));
      return () => end(url);
    },
    onChange: (url, healthy) => {
      if (url === "a" && !healthy) master.unhealthyAtMs = clock.monotonicMs();
    },
  });
  const close = () => monitor.close();
  t.teardown(close);
  monitor.start();
  const runUntil = async (untilMs: number) => {
    while (clock.monotonicMs() < untilMs) {
      clock.advance(stepMs);
      for (const [url, handlers] of clock.monotonicMs() % heartbeatPeriodMs === 0 ? streams : []) {
        if (url === "b" || !master.isHung) handlers.onHeartbeat();
      }
      await nextTurn();
    }
  };
  return { monitor, master, streams, end, runUntil, close };
}

t.test("heartbeats replace nearly all probes", async (t) => {
  const { master, runUntil } = start(t);
  await runUntil(60_000);
  t.match(master, { probes: 3, subscriptions: 1, unhealthyAtMs: Infinity });
});

t.test("a master without heartbeats is polled, and subscribed to rarely", async (t) => {
  const { master, runUntil } = start(t, { hasHeartbeats: false });
  await runUntil(60_000);
  t.match(master, { probes: 120, subscriptions: 12, unhealthyAtMs: Infinity });
});

t.test("a hang is detected within the same time as by polling", async (t) => {
  for (let hangAtMs = 3_000; hangAtMs < 3_500; hangAtMs += stepMs) {
    const { master, runUntil, close } = start(t);
    await runUntil(hangAtMs);
    master.isHung = true;
    await runUntil(6_000);
    t.ok(master.unhealthyAtMs - hangAtMs <= 500 + 450, `after ${master.unhealthyAtMs - hangAtMs} ms`);
    close();
  }
});

t.test("the end of a stream causes a probe at once, and a master that returns is subscribed to again", async (t) => {
  const { master, end, runUntil } = start(t);
  await runUntil(10_000);
  master.isReady = false;
  end("a");
  await nextTurn();
  t.equal(master.unhealthyAtMs, 10_000);
  await runUntil(12_000);
  t.equal(master.subscriptions, 1);
  master.isReady = true;
  await runUntil(13_000);
  t.equal(master.subscriptions, 2);
});

t.test("a subscription ends with its master's membership, and with the monitor", async (t) => {
  const { monitor, streams, runUntil } = start(t);
  await runUntil(2_000);
  monitor.balancer.setServers(["b"]);
  await runUntil(3_000);
  t.strictSame([...streams.keys()], ["b"]);
  monitor.close();
  t.equal(streams.size, 0);
});
