import t from "tap";
import { seededRng } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { FakeClock } from "@triarch/test-support";
import { HealthMonitor } from "../src/health-monitor.ts";

const stepMs = 50;

/** Two servers whose checks have taken `latencyMs` for a minute. The first then hangs with one safe request in flight. */
async function hangAfter(latencyMs: number, handshakeMs?: number) {
  const clock = new FakeClock();
  let hung = false;
  let probes = 0;
  const monitor = new HealthMonitor({ ...systemPlatform, timers: clock }, ["https://a", "https://b"], {
    clock,
    rng: seededRng(1),
    knock:
      handshakeMs === undefined
        ? undefined
        : () => new Promise((resolve) => clock.after(handshakeMs, () => resolve(true))),
    probe: (url) =>
      new Promise((resolve) => {
        if (url === "https://a") probes += 1;
        if (url === "https://a" && hung) return;
        if (latencyMs === 0) resolve(true);
        else clock.after(latencyMs, () => resolve(true));
      }),
  });
  const server = monitor.balancer.servers[0]!;
  const step = () => clock.pass(stepMs);
  monitor.start();
  while (clock.monotonicMs() < 60_000) await step();

  probes = 0;
  for (; clock.monotonicMs() < 70_000; await step()) monitor.probeSoon(server);
  const probesPerSecond = probes / 10;

  hung = true;
  let movedAfterMs: number | undefined;
  monitor.track(
    server,
    () => (movedAfterMs ??= clock.monotonicMs() - 70_000),
    () => "retryable",
  );
  for (; clock.monotonicMs() < 80_000; await step()) monitor.probeSoon(server);
  const result = { probesPerSecond, movedAfterMs: movedAfterMs ?? Infinity };
  monitor.close();
  return result;
}

t.test("on an idle cluster, a slow request triggers a check and leaves a hung server at once", async (t) => {
  const { probesPerSecond, movedAfterMs } = await hangAfter(0);
  t.ok(probesPerSecond >= 19, `${probesPerSecond} checks a second`);
  t.ok(movedAfterMs <= 200, `moved after ${movedAfterMs} ms`);
});

t.test("on a saturated cluster, failover adds little load but still happens", async (t) => {
  const { probesPerSecond, movedAfterMs } = await hangAfter(200);
  t.ok(probesPerSecond <= 2.5, `${probesPerSecond} checks a second`);
  t.ok(movedAfterMs >= 4_000 && movedAfterMs <= 7_000, `moved after ${movedAfterMs} ms`);
});

t.test("a silent server is reported as lost once, and only while another is healthy", async (t) => {
  const clock = new FakeClock();
  const hung = new Map<string, (ready: boolean) => void>([["https://b", () => undefined]]);
  const lost: string[] = [];
  const monitor = new HealthMonitor({ ...systemPlatform, timers: clock }, ["https://a", "https://b"], {
    clock,
    rng: seededRng(1),
    probe: (url) => new Promise((resolve) => (hung.has(url) ? hung.set(url, resolve) : resolve(true))),
    onLost: (url) => lost.push(url),
  });
  hung.set("https://a", () => undefined);
  monitor.start();
  await clock.pass(5000);
  t.same(lost, [], "both are silent");
  hung.get("https://a")?.(true);
  hung.delete("https://a");
  await clock.pass(20_000);
  t.same(lost, ["https://b"]);
  monitor.close();
});

t.test("slow checks of a server whose kernel is quick still mean saturation", async (t) => {
  const { movedAfterMs } = await hangAfter(200, 1);
  t.ok(movedAfterMs >= 4_000 && movedAfterMs <= 7_000, `moved after ${movedAfterMs} ms`);
});

t.test("a distant server has the time to repeat a lost packet, and no more", async (t) => {
  const { movedAfterMs } = await hangAfter(150, 150);
  t.ok(movedAfterMs >= 650 && movedAfterMs <= 900, `moved after ${movedAfterMs} ms`);
});
