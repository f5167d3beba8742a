// Each write of a Node is a backup segment and an upload, of which an idle cluster of ten nodes may have 500 a day.
import t from "tap";
import type { Node } from "@triarch/apimachinery";
import { systemPlatform } from "@triarch/platform";
import { createLogger } from "@triarch/telemetry";
import { FakeClock } from "@triarch/test-support";
import { NodeAgent, type NodeAgentOptions } from "../src/node/node-agent.ts";
import { machineFacts, nodeLabels } from "../src/node/node-status.ts";

const statusPeriodMs = 10_000;

t.test("an idle node writes its status 24 times a day, and any change within one period", async (t) => {
  const clock = new FakeClock();
  const facts = await machineFacts(systemPlatform, import.meta.dirname);
  let node: Node = { metadata: { labels: nodeLabels("n1", facts) }, spec: { podCIDR: "10.244.0.0/24" } };
  let [writes, version] = [0, "1"];
  const patch = async (_ref: unknown, _key: unknown, change: Node): Promise<Node> => {
    writes += 1;
    return (node = { ...node, ...change });
  };
  const agent = new NodeAgent(systemPlatform, {
    client: { get: async () => node, patch },
    clock,
    timers: clock,
    logger: createLogger({ component: "test", levels: "error" }, { platform: systemPlatform }),
    runtime: { scheme: "test", version: async () => version },
    nodeName: "n1",
    facts,
    allocatable: facts,
    annotations: {},
    statusPeriodMs,
  } as unknown as NodeAgentOptions);
  const writesAfter = async (change: () => unknown, durationMs = statusPeriodMs): Promise<number> => {
    writes = 0;
    change();
    await clock.pass(durationMs);
    return writes;
  };

  t.equal(await writesAfter(() => agent.changed()), 1, "the start");
  t.equal(await writesAfter(() => undefined, 24 * 3_600_000), 24, "a day");
  t.equal(agent.lastHeartbeatMs, clock.monotonicMs(), "the health check stays current");
  t.equal(await writesAfter(() => agent.setPressure({ memory: false, disk: true, pid: false })), 1, "pressure");
  t.equal(await writesAfter(() => (version = "2")), 1, "another runtime");
  const conditions = [{ type: "Ready", status: "Unknown" }];
  t.equal(await writesAfter(() => (node = { ...node, status: { ...node.status, conditions } })), 1, "marked Unknown");
  t.equal(await writesAfter(() => clock.stepWallClock(-60_000)), 1, "a step of the clock");
  t.equal(await writesAfter(() => agent.report()), 1, "a required report");
});
