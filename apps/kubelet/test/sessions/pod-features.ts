// Pod cgroups, safe resizes, restarts of all containers, devices and user namespaces.
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import type { Node, Pod } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { cgroupName, KernelStats, killPodProcesses, parentCgroup, PodCgroups } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { startPlugin, widget } from "../support/device-plugin.ts";
import { idle, mainStatus, namespace, podsOn, shell } from "../support/pods.ts";
import { connectRuntime } from "../support/session-runtime.ts";
import { podGone, sessionRuntime, startTestNode } from "../support/test-node.ts";

const pluginDir = await mkdtemp(join(tmpdir(), "plugins-"));
const node = await startTestNode(sessionRuntime, "10.99.7.0/24", [`--device-plugin-dir=${pluginDir}`]);
const runtime = await connectRuntime(node.clusterId);
const features = await runtime.features();
const pods = podsOn(node);
t.teardown(() => Promise.all([node.close(), runtime.close()]).then(() => undefined));
t.jobs = 3;

const conditionOf = (pod: Pod, type: string) => pod.status?.conditions?.find((condition) => condition.type === type);
const memory = (quantity: string) => ({ requests: { memory: "8Mi" }, limits: { memory: quantity } });
/** Holds memory that the kernel cannot reclaim, until /free exists. */
const holding = (megabytes: number) =>
  `head -c ${megabytes}000000 /dev/zero > /dev/shm/$$-${megabytes}; echo held; until [ -e /free ]; do sleep 0.2; done; rm /dev/shm/*; ${idle}`;
const run = (pod: Pod, ...command: string[]) =>
  runtime.exec(mainStatus(pod)?.containerID?.split("//")[1] ?? "", command, 30_000);

// It comes first, because it waits for the kubelet's next round of repairs.
t.test("a pod's limit that another program has changed is restored", { timeout: 120_000 }, async (t) => {
  const pod = await pods.start("tampered", idle, { resources: memory("32Mi") });
  const cgroups = new PodCgroups({ driver: features.cgroupDriver ?? "cgroupfs" }, { platform: systemPlatform });
  const limitMiB = async () => (await cgroups.memoryLimitBytes(pod.metadata?.uid ?? "")) >> 20;
  await cgroups.apply(pod.metadata?.uid ?? "", { memoryLimitBytes: 512 << 20 });
  await waitFor(async () => (await limitMiB()) === 32 || undefined, { what: "the limit" });
  t.equal(mainStatus(await pods.where("tampered", mainStatus))?.restartCount, 0);
});

t.test("a memory limit below the usage waits until the usage has fallen", async (t) => {
  const pod = await pods.start("shrunk", holding(24), { resources: memory("48Mi") });
  await pods.logged("shrunk", "held");
  await pods.patch("shrunk", { spec: { containers: [{ name: "main", resources: memory("16Mi") }] } }, "resize");
  const waiting = await pods.where("shrunk", (pod) => conditionOf(pod, "PodResizeInProgress")?.reason);
  t.match(conditionOf(waiting, "PodResizeInProgress"), { reason: "Error", message: "cannot lower the memory limit" });
  await run(pod, "touch", "/free");
  const resized = await pods.where("shrunk", (pod) => mainStatus(pod)?.resources?.limits?.["memory"] === "16Mi");
  t.equal(mainStatus(resized)?.restartCount, 0);
});

t.test("a pod-level limit bounds the containers together, and can be resized", async (t) => {
  const pod = await pods.start("shared", holding(24), {}, { resources: memory("64Mi") });
  await pods.logged("shared", "held");
  const cgroups = new PodCgroups({ driver: features.cgroupDriver ?? "cgroupfs" }, { platform: systemPlatform });
  const uid = pod.metadata?.uid ?? "";
  t.ok((await cgroups.workingSetBytes(uid)) > 24e6, "the container is inside the pod's cgroup");
  await pods.patch("shared", { spec: { resources: memory("16Mi") } }, "resize");
  const waiting = await pods.where("shared", (pod) => conditionOf(pod, "PodResizeInProgress")?.reason);
  t.same(waiting.status?.resources, memory("64Mi"));
  await pods.patch("shared", { spec: { resources: memory("40Mi") } }, "resize");
  await pods.where("shared", (pod) => pod.status?.resources?.limits?.["memory"] === "40Mi");
  // It would fit its own limit, which is the pod's, but not beside the main container.
  const ephemeralContainers = [shell("second", "exec dd if=/dev/zero of=/dev/null bs=28M count=1")];
  await pods.patch("shared", { spec: { ephemeralContainers } }, "ephemeralcontainers");
  const second = (pod: Pod) => pod.status?.ephemeralContainerStatuses?.[0]?.state?.terminated;
  t.equal(second(await pods.where("shared", second))?.exitCode, 137);
  await node.client.delete(resourceRefs.pods, { namespace, name: "shared" });
  await podGone(node.client, "shared");
  t.equal(await cgroups.workingSetBytes(uid), 0, "the cgroup goes with the pod");
});

t.test("a pod's cgroup has the sum of its containers' limits, and follows a resize in both directions", async (t) => {
  const sized = (name: string, cpu: string, limit: string) =>
    shell(name, idle, { resources: { requests: { cpu: "100m", memory: "8Mi" }, limits: { cpu, memory: limit } } });
  const containers = [sized("main", "500m", "32Mi"), sized("other", "300m", "16Mi")];
  const pod = await pods.start("summed", idle, {}, { containers });
  const kernel = new KernelStats({ platform: systemPlatform });
  const { pid = 0, id = "" } = (await runtime.processes?.())?.find((found) => found.pod.name === "summed") ?? {};
  const cgroup = parentCgroup(kernel.containerCgroup(pid, id) ?? new Map());
  t.match(cgroupName(cgroup), /kubepods[/-]burstable[/-]pod/);
  const limits = () => {
    const { cpuQuotaMicros = 0, memoryLimitBytes = 0 } = kernel.cgroup(cgroup);
    return `${cpuQuotaMicros / 100}m ${memoryLimitBytes >> 20}Mi`;
  };
  t.equal(limits(), "800m 48Mi");
  t.same(pod.status?.allocatedResources, { cpu: "200m", memory: "16Mi" });
  for (const [cpu, limit, total] of [
    ["1500m", "96Mi", "1800m 112Mi"],
    ["200m", "24Mi", "500m 40Mi"],
  ] as const) {
    const { resources } = sized("main", cpu, limit);
    await pods.patch("summed", { spec: { containers: [{ name: "main", resources }] } }, "resize");
    await pods.where("summed", (pod) => mainStatus(pod)?.resources?.limits?.["cpu"] === cpu);
    await waitFor(async () => limits() === total || undefined, { what: `the pod's limits are ${total}` });
  }
  const fieldSelector = "involvedObject.name=summed,reason=ResizeError";
  t.same((await node.client.list(resourceRefs.events, { namespace, fieldSelector })).items, [], "no step failed");
  killPodProcesses(systemPlatform, [pod.metadata?.uid ?? ""]);
  const killed = await pods.where("summed", (pod) => mainStatus(pod)?.lastState?.terminated);
  t.equal(mainStatus(killed)?.lastState?.terminated?.exitCode, 137, "the guard finds a pod below its QoS class");
});

t.test("RestartAllContainers runs the pod again from its first init container", async (t) => {
  const volumeMounts = [{ name: "work", mountPath: "/work" }];
  const restartPolicyRules = [{ action: "RestartAllContainers", exitCodes: { operator: "In", values: [42] } }];
  const script = "[ $(wc -l < /work/runs) = 2 ] || exit 42";
  const output = await pods.output(
    "again",
    `${script}; echo finished`,
    { volumeMounts, restartPolicy: "Never", restartPolicyRules },
    {
      volumes: [{ name: "work", emptyDir: {} }],
      initContainers: [
        shell("count", "echo >> /work/runs", { volumeMounts }),
        shell("side", idle, { restartPolicy: "Always" }),
      ],
    },
  );
  const pod = await pods.finished("again");
  const statuses = [...(pod.status?.initContainerStatuses ?? []), mainStatus(pod)];
  t.same([output, pod.status?.phase], ["finished", "Succeeded"]);
  t.same(
    statuses.map((status) => status?.restartCount),
    [1, 1, 1],
  );
  t.equal(conditionOf(pod, "AllContainersRestarting")?.status, "False");
});

t.test("a container gets the devices that their plugin allocates", async (t) => {
  const plugin = await startPlugin(pluginDir, ["w0", "w1", "w2"]);
  t.teardown(() => plugin.close());
  const allocatable = (count: string) =>
    waitFor(
      async () => {
        const { status } = await node.client.get<Node>(resourceRefs.nodes, { name: node.name });
        return status?.allocatable?.[widget] === count ? status.capacity?.[widget] : undefined;
      },
      { what: `${count} widgets are allocatable` },
    );
  await allocatable("3");
  plugin.fail("w2");
  t.equal(await allocatable("2"), "3");
  const resources = { limits: { [widget]: "1" } };
  t.equal(await pods.output("device", "[ -c /dev/$WIDGETS ] && echo $WIDGETS", { resources }), "w1");
  t.same(plugin.preStarted, ["w1"]);
});

t.test("a pod gets a user namespace where the runtime has them, and otherwise does not start", async (t) => {
  const spec = { hostUsers: false, volumes: [{ name: "work", emptyDir: {} }] };
  const main = { volumeMounts: [{ name: "work", mountPath: "/work" }] };
  const script = "touch /work/f && echo $(stat -c %u /work/f) $(cat /proc/self/uid_map)";
  if (features.userNamespaces === true) t.match(await pods.output("userns", script, main, spec), /^0 0 1\d{9} 65536$/);
  else t.match(await pods.blocked("userns", script, main, spec), { reason: "UnsupportedField", message: "hostUsers" });
});
