import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import type { Pod } from "@triarch/apimachinery";
import { systemPlatform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { FakeClock, waitFor } from "@triarch/test-support";
import { DeviceManager } from "../src/devices/device-manager.ts";
import type { ContainerRole } from "../src/model/pod-containers.ts";
import { stopPodsInOrder } from "../src/node/graceful-shutdown.ts";
import { startPlugin, widget } from "./support/device-plugin.ts";

t.test("a device belongs to one pod, also across restarts of the plugin and the kubelet", async (t) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "devices-"));
  await using resources = new AsyncDisposableStack();
  const directory = folder.path;
  const logger = { warn: () => undefined } as unknown as Logger;
  const start = async () => {
    const manager = new DeviceManager(systemPlatform, {
      directory,
      file: join(directory, "devices.json"),
      logger,
      changed: () => undefined,
    });
    await manager.start();
    return resources.adopt(manager, () => manager.close());
  };
  const plug = async (manager: DeviceManager) => {
    const plugin = resources.adopt(await startPlugin(directory, ["a", "b", "c"]), ({ close }) => close());
    await waitFor(() => manager.counts().get(widget)?.healthy === 3 || undefined, { what: "the devices are listed" });
    return plugin;
  };
  const prepare = async (manager: DeviceManager, uid: string, count: number, role: ContainerRole = "main") => {
    const container = { name: role, resources: { limits: { [widget]: String(count) } } };
    return (await manager.prepare({ metadata: { uid } }, { container, role }))[0]?.env["WIDGETS"];
  };

  const first = await start();
  for (const invalid of [{ version: "v1alpha" }, { resourceName: "cpu" }, { endpoint: "../other.sock" }]) {
    await t.rejects(startPlugin(directory, [], invalid), { code: 3 });
  }
  const plugin = await plug(first);
  t.equal(await prepare(first, "one", 1, "init"), "c");
  t.equal(await prepare(first, "one", 2), "c,b", "an init container's device is reused");
  await plugin.close();
  await waitFor(() => first.counts().get(widget)?.healthy === 0 || undefined, { what: "the devices are withdrawn" });
  await first.close();

  const second = await start();
  await t.rejects(prepare(second, "two", 1), /is not running/);
  await plug(second);
  t.equal(await prepare(second, "one", 2), "c,b");
  const racing = await Promise.allSettled([prepare(second, "two", 1), prepare(second, "three", 1)]);
  t.match(racing, [{ value: "a" }, { reason: { message: "0 are free" } }]);
  await second.release("one");
  t.equal(await prepare(second, "three", 2), "b,c");
});

t.test("at a shutdown pods stop by priority, and one that hangs does not take the critical pods' time", async (t) => {
  const clock = new FakeClock();
  const startMs = clock.monotonicMs();
  const pod = (uid: string, priority: number, terminationGracePeriodSeconds = 600): Pod => ({
    metadata: { uid },
    spec: { containers: [], priority, terminationGracePeriodSeconds },
  });
  let running = [pod("critical", 2e9), pod("hangs", 10), pod("low", -1, 2), pod("also-low", -1)];
  const stops: string[] = [];
  const manager = {
    pods: (state?: string) => (state === "running" ? running : []),
    terminate(stopped: Pod, _failure: unknown, graceSeconds: number) {
      stops.push(`${stopped.metadata?.uid} at ${(clock.monotonicMs() - startMs) / 1000} s for ${graceSeconds} s`);
      if (stopped.metadata?.uid !== "hangs") running = running.filter((other) => other !== stopped);
    },
  };
  await stopPodsInOrder({ manager, clock, isReported: () => true, sleep: async (ms) => clock.advance(ms) }, 30_000);
  t.same(stops, ["low at 0 s for 2 s", "also-low at 0 s for 8 s", "hangs at 0 s for 18 s", "critical at 19 s for 9 s"]);
});

t.test("a fenced pod keeps its grace beyond its priority's share, and is awaited", async (t) => {
  const clock = new FakeClock();
  const startMs = clock.monotonicMs();
  const pods = Object.entries({ db: 0, critical: 2e9 }).map(([uid, priority]): Pod => ({
    metadata: { uid },
    spec: { containers: [], priority },
  }));
  const graces: number[] = [];
  const manager = {
    pods: (state?: string) => (state === "running" ? pods : []),
    terminate: (_pod: Pod, _failure: unknown, graceSeconds: number) => void graces.push(graceSeconds),
  };
  const promisedSeconds = ({ metadata }: Pod) => (metadata?.uid === "db" ? 30 : 0);
  const sleep = async (ms: number) => clock.advance(ms);
  await stopPodsInOrder({ manager, clock, isReported: () => true, sleep, promisedSeconds }, 30_000);
  t.same([graces, clock.monotonicMs() - startMs], [[30, 9], 29_000]);
});
