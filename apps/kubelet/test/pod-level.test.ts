// Pod-level resources and restarts of all containers, without a runtime.
import t from "tap";
import type { Pod } from "@triarch/apimachinery";
import type { NodeRuntime } from "@triarch/cri";
import type { PodCgroups } from "@triarch/machine";
import type { Logger } from "@triarch/telemetry";
import { containerResources, effectiveRequests } from "../src/containers/container-resources.ts";
import { requireAboveUsage } from "../src/containers/resize.ts";
import { PodCgroup } from "../src/pods/pod-cgroup.ts";
import type { KnownContainer } from "../src/pods/pod-history.ts";
import { currentRound, withRounds } from "../src/pods/restart-rounds.ts";

const container = { name: "main", resources: { requests: { cpu: "100m" } } };
const limitedTo = (memory: string): Pod => ({
  spec: {
    containers: [container],
    overhead: { cpu: "10m" },
    resources: { requests: { cpu: "1" }, limits: { memory } },
  },
});

t.test("a pod-level request replaces the total, and its limit is the containers' default", (t) => {
  t.equal(effectiveRequests(limitedTo("900")).get("cpu"), 1010);
  t.same(containerResources(container, limitedTo("900")), { cpuShares: 102, memoryLimitBytes: 900 });
  t.end();
});

t.test("a memory limit is lowered only to above the usage", async (t) => {
  const written: (number | undefined)[] = [];
  const cgroups: Partial<PodCgroups> = {
    readLimits: () => Promise.resolve({ applied: "", pidsMax: "" }),
    parentOf: () => "/parent",
    workingSetBytes: async () => 500,
    memoryLimitBytes: async () => written.at(-1) ?? Infinity,
    apply: async (_uid, { memoryLimitBytes }) => void written.push(memoryLimitBytes),
  };
  const cgroup = new PodCgroup({
    cgroups: cgroups as PodCgroups,
    runtime: {} as NodeRuntime,
    logger: {} as Logger,
    recorder: { event: () => undefined },
  });
  await cgroup.create(limitedTo("900"));
  await t.rejects(cgroup.update(limitedTo("400"), []), /memory limit \(400\) below current usage/);
  t.ok(cgroup.isOutdated(limitedTo("400"), []));
  await cgroup.update(limitedTo("600"), []);
  t.same(written, [900, 600]);
  t.throws(() => requireAboveUsage(600, undefined), /unknown/);
});

t.test("an exit that matches RestartAllContainers supersedes its round, once", (t) => {
  const restartPolicyRules = [{ action: "RestartAllContainers", exitCodes: { operator: "In", values: [42] } }];
  const pod: Pod = { spec: { containers: [{ name: "a", restartPolicyRules }, { name: "b" }] } };
  const record = (name: string, round: number, exitCode?: number) =>
    ({
      name,
      annotation: JSON.stringify({ round }),
      state: { kind: exitCode === undefined ? "running" : "exited", exitCode },
    }) as KnownContainer;
  const superseded = (...records: KnownContainer[]) =>
    withRounds(pod, records).map((known) => known.superseded === true);
  t.same(superseded(record("a", 0, 1), record("b", 0)), [false, false]);
  t.same(superseded(record("a", 0, 42), record("b", 0)), [true, true]);
  t.same(superseded(record("a", 0, 42), record("b", 1)), [true, false]);
  t.equal(currentRound(pod, [record("a", 1, 42), record("b", 1)]), 2);
  t.end();
});
