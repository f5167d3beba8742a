// Sidecars, ephemeral containers, hooks, resizes, namespaces and metrics.
import { readlink } from "node:fs/promises";
import { cpus, hostname } from "node:os";
import t from "tap";
import type { Pod } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { waitFor } from "@triarch/test-support";
import { idle, mainStatus, namespace, podsOn, shell } from "../support/pods.ts";
import { podGone, sessionRuntime, startTestNode } from "../support/test-node.ts";

const node = await startTestNode(sessionRuntime, "10.99.7.0/24,fd00:99::/64", ["--housekeeping-interval=500ms"]);
const pods = podsOn(node);
t.teardown(() => node.close());
t.jobs = 3;

const conditionOf = (pod: Pod, type: string) => pod.status?.conditions?.find((condition) => condition.type === type);

t.test("a sidecar shares the process namespace, and stops after the main container", async (t) => {
  const initContainers = [shell("side", "exec sleep 4242", { restartPolicy: "Always" })];
  t.match(await pods.output("job", "ps", {}, { initContainers, shareProcessNamespace: true }), "sleep 4242");
  t.match((await pods.finished("job")).status, {
    phase: "Succeeded",
    initContainerStatuses: [{ state: { terminated: {} } }],
  });
});

t.test("an ephemeral container sees its target's processes", async (t) => {
  const pod = await pods.start("target", "exec sleep 4343");
  t.match(pod.status?.podIPs, [{ ip: /^10\.99\.7\./ }, { ip: /^fd00:99::/ }], "the pod has both IP families");
  t.equal(conditionOf(pod, "Ready")?.reason, undefined, "the reason of the earlier status is gone");
  const ephemeralContainers = [{ ...shell("debug", "ps"), targetContainerName: "main" }];
  await pods.patch("target", { spec: { ephemeralContainers } }, "ephemeralcontainers");
  await pods.where("target", ({ status }) => status?.ephemeralContainerStatuses?.[0]?.state?.terminated);
  t.match(await pods.logs("target", "debug"), "sleep 4343");
});

t.test("termination messages", async (t) => {
  const messageOf = async (name: string) => mainStatus(await pods.finished(name))?.state?.terminated?.message;
  await pods.output("file", "printf done > /dev/termination-log", { securityContext: { runAsUser: 1000 } });
  t.equal(await messageOf("file"), "done");
  const log = await pods.output("log", "printf '{}'; exit 1", {
    terminationMessagePolicy: "FallbackToLogsOnError",
    tty: true,
  });
  t.same([log, await messageOf("log")], ["{}", "{}"], "a log that is valid JSON stays text");
});

t.test("a resize applies in place, unless it cannot fit", async (t) => {
  const resources = (cpu: string, memory: string) => ({ requests: { cpu, memory }, limits: { cpu, memory } });
  const resize = (cpu: string, memory: string) =>
    pods.patch("sized", { spec: { containers: [{ name: "main", resources: resources(cpu, memory) }] } }, "resize");
  await pods.start("sized", idle, { resources: resources("100m", "32Mi") });
  await resize("200m", "48Mi");
  const resized = await pods.where("sized", (pod) => mainStatus(pod)?.resources?.limits?.["cpu"] === "200m");
  t.same([mainStatus(resized)?.restartCount, conditionOf(resized, "PodResizeInProgress")], [0, undefined]);
  const [container] = await pods.containers("sized");
  t.has(container?.resources, { cpuQuotaMicros: 20_000, memoryLimitBytes: 48 * 1024 * 1024 });
  await t.rejects(resize("4000", "48Mi"), /didn't have enough allocatable resources: cpu, requested: 4000000/);
  // It would fit the node, but not beside the other pod.
  await pods.start("beside", idle, { resources: { requests: { cpu: "1m" } } });
  await resize(String(cpus().length), "48Mi");
  const pending = await pods.where("sized", (pod) => conditionOf(pod, "PodResizePending"));
  t.equal(conditionOf(pending, "PodResizePending")?.reason, "Deferred");
  t.same(mainStatus(pending)?.resources, resources("200m", "48Mi"));
  await resize("200m", "48Mi");
  await pods.where("sized", (pod) => !conditionOf(pod, "PodResizePending"));
});

t.test("host namespaces are the node's", async (t) => {
  const script = "hostname; for ns in net ipc pid; do readlink /proc/self/ns/$ns; done";
  const output = await pods.output("host", script, {}, { hostNetwork: true, hostIPC: true, hostPID: true });
  const own = await Promise.all(["net", "ipc", "pid"].map((name) => readlink(`/proc/self/ns/${name}`)));
  t.same(output.split("\n"), [sessionRuntime === "cri" ? hostname() : node.name, ...own]);
});

t.test("deletion cancels a hook that never ends", async (t) => {
  await pods.create(
    "hooked",
    `echo begun; ${idle}`,
    { lifecycle: { postStart: { sleep: { seconds: 3000 } } } },
    { terminationGracePeriodSeconds: 3000 },
  );
  await pods.logged("hooked", "begun");
  t.equal(mainStatus(await pods.where("hooked", mainStatus))?.state?.waiting?.reason, "ContainerCreating");
  await node.client.delete(resourceRefs.pods, { namespace, name: "hooked" });
  await pods.event("hooked", "Killing");
  await node.client.delete(resourceRefs.pods, { namespace, name: "hooked" }, { gracePeriodSeconds: 1 });
  await podGone(node.client, "hooked");
  t.same(await pods.containers("hooked"), [], "a second deletion shortened the grace period");
});

t.test("the previous log is that of the last exit", async (t) => {
  await pods.create("crash", "cat /proc/sys/kernel/random/uuid; exit 1");
  await pods.where("crash", (pod) => mainStatus(pod)?.state?.waiting?.reason === "CrashLoopBackOff");
  const [newest, previous] = await Promise.all([pods.logs("crash"), pods.logs("crash", "main", "previous=true")]);
  t.equal(previous, newest);
});

t.test("usage is measured", async (t) => {
  await pods.start("busy", "while true; do :; done", { resources: { limits: { cpu: "50m" } } });
  type Summary = {
    pods: { podRef: { name: string }; cpu: { usageNanoCores: number }; memory: { workingSetBytes: number } }[];
  };
  const usage = await waitFor(
    async () => {
      const found = (JSON.parse(await pods.get("/stats/summary")) as Summary).pods.find(
        ({ podRef }) => podRef.name === "busy",
      );
      return (found?.cpu.usageNanoCores ?? 0) > 10e6 ? found : undefined;
    },
    { what: "a sample" },
  );
  t.ok(usage.memory.workingSetBytes > 0);
  t.match(
    await pods.get("/metrics/resource"),
    /^container_cpu_usage_seconds_total\{container="main",namespace="default",pod="busy"\} [\d.]+ \d{13}$/m,
  );
});
