// The scheduler against a real API server. The test plays the kubelet and the volume controller.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import t from "tap";
import {
  type Event,
  type PersistentVolume,
  type Pod,
  volumeAnnotation,
  volumeAnnotations,
} from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { ApiError, resourceRefs, TransportError } from "@triarch/client";
import { until } from "../support/until.ts";
import { addNode, addPod, boundNode, client, named, pendingWith, server, startScheduler, untilPod } from "./fixture.ts";

const { pods, persistentVolumeClaims: claims, persistentVolumes: volumes } = resourceRefs;
const merge = { type: "merge" } as const;
t.setTimeout(200_000);
t.teardown(async () => {
  await client.close();
  await server.stop();
});

t.test("failed and unacknowledged bindings and leader changes neither lose a pod nor overcommit a node", async (t) => {
  const rng = seededRng(3);
  for (let i = 0; i < 4; i++) await addNode(`fill-${i}`, 9);
  for (let term = 0; term < 3; term++) {
    await Promise.all(Array.from({ length: 14 }, (_, i) => addPod(`fill-${term}-${i}`)));
    const sent = Promise.withResolvers<void>();
    await using _scheduler = startScheduler(async (...request) => {
      sent.resolve();
      const fault = rng.int(4);
      if (fault === 0) throw new ApiError(429, {});
      if (fault > 1) await client.createSubresource(...request);
      throw new TransportError("connection reset", false);
    });
    await sent.promise;
  }
  await using _scheduler = startScheduler();
  const perNode = await until("every pod to be bound or unschedulable", 60_000, async () => {
    const { items } = await client.list<Pod>(pods, { labelSelector: "group=fill" });
    const pending = items.filter(({ spec }) => spec?.nodeName === undefined);
    if (pending.length > 6 || pending.some(({ status }) => status?.conditions?.[0]?.reason !== "Unschedulable"))
      return undefined;
    return [0, 1, 2, 3].map((i) => items.filter(({ spec }) => spec?.nodeName === `fill-${i}`).length);
  });
  t.same(perNode, [9, 9, 9, 9]);
  const { items } = await client.list<Pod>(pods, { labelSelector: "group=fill", fieldSelector: "spec.nodeName=" });
  t.equal(items[0]?.status?.conditions?.[0]?.observedGeneration, 1);
});

t.test("a pod with a trust bundle is bound once its node's kubelet is upgraded", async (t) => {
  const reportVersion = (kubeletVersion: string) =>
    client.patch(
      resourceRefs.nodes,
      { name: "agent-0" },
      { status: { nodeInfo: { kubeletVersion } } },
      { ...merge, subresource: "status" },
    );
  await addNode("agent-0", 1);
  await reportVersion("v1.36.3");
  const sources = [{ clusterTrustBundle: { name: "b", path: "ca" } }];
  await addPod("agent-a", { volumes: [{ name: "v", projected: { sources } }] });
  await using _scheduler = startScheduler();
  await pendingWith("agent-a", "kubelet older than 1.37");
  await reportVersion("v1.37.2");
  t.equal(await boundNode("agent-a"), "agent-0");
});

t.test("an unconfirmed binding holds its node until a read shows that it was not stored", async (t) => {
  await addNode("lost", 1);
  await addPod("lost-a");
  await addPod("lost-b");
  let requests = 0;
  await using scheduler = startScheduler((...request) =>
    requests++ === 0 ? Promise.reject(new ApiError(409, {})) : client.createSubresource(...request),
  );
  await pendingWith("lost-b", "Insufficient cpu");
  t.equal(requests, 1);
  await client.delete(pods, named("lost-b"));
  await addPod("lost-marker", { nodeSelector: { no: "node" } });
  await pendingWith("lost-marker", "selector");
  scheduler.skipped.advance(60_000);
  t.equal(await boundNode("lost-a"), "lost");
});

t.test("a preemptor keeps its nomination across a leader change", async (t) => {
  await client.raw({
    method: "POST",
    path: "/apis/scheduling.k8s.io/v1/priorityclasses",
    body: { metadata: { name: "high" }, value: 10 },
  });
  await addNode("preempt", 1);
  await addPod("preempt-victim", { nodeName: "preempt" });
  await addPod("preempt-z", { priorityClassName: "high" });
  {
    await using _first = startScheduler();
    const victim = await untilPod("preempt-victim", (pod) => (pod.metadata?.deletionTimestamp ? pod : undefined));
    t.match(victim.status?.conditions, [{ type: "DisruptionTarget", reason: "PreemptionByScheduler" }]);
    await pendingWith("preempt-z", "terminating pod on the nominated node");
  }
  await client.delete(pods, named("preempt-victim"), { gracePeriodSeconds: 0 });
  await addPod("preempt-a", { priorityClassName: "high" });
  await using _second = startScheduler();
  t.equal(await boundNode("preempt-z"), "preempt", "although an equal pod is listed first");
});

t.test("delayed claims take a free volume once, then request provisioning", async (t) => {
  const common = { storageClassName: "late", accessModes: ["ReadWriteOnce"] };
  const addVolume = (name: string, host: string) => {
    const required = { nodeSelectorTerms: [{ matchExpressions: [{ key: "host", operator: "In", values: [host] }] }] };
    const spec = { ...common, capacity: { storage: "1Gi" }, local: { path: "/data" }, nodeAffinity: { required } };
    return client.create(volumes, { metadata: { name }, spec });
  };
  const complete = (claim: string, volumeName: string) =>
    client.patch(
      claims,
      named(claim),
      { metadata: { annotations: { [volumeAnnotations.bindCompleted]: "yes" } }, spec: { volumeName } },
      merge,
    );
  const selectedNode = () =>
    until("a selected node", 60_000, async () =>
      volumeAnnotation(await client.get(claims, named("b")), "selectedNode"),
    );
  await addNode("disk", 2);
  await client.create(resourceRefs.storageClasses, {
    metadata: { name: "late" },
    provisioner: "example.com/disk",
    volumeBindingMode: "WaitForFirstConsumer",
  });
  await addVolume("free", "disk");
  await client.patch(
    volumes,
    { name: "free" },
    { status: { phase: "Available" } },
    { ...merge, subresource: "status" },
  );
  for (const claimName of ["a", "b"]) {
    await client.create(claims, {
      metadata: named(claimName),
      spec: { ...common, resources: { requests: { storage: "1Gi" } } },
    });
    await addPod(`disk-${claimName}`, { volumes: [{ name: "data", persistentVolumeClaim: { claimName } }] });
  }
  await using _scheduler = startScheduler();
  t.equal(await selectedNode(), "disk");
  const claimRef = await until(
    "a reservation",
    60_000,
    async () => (await client.get<PersistentVolume>(volumes, { name: "free" })).spec?.claimRef,
  );
  t.equal(claimRef.name, "a");
  await complete("a", "free");
  t.equal(await boundNode("disk-a"), "disk");

  await client.patch(
    claims,
    named("b"),
    { metadata: { annotations: { [volumeAnnotations.selectedNode]: null } } },
    merge,
  );
  await pendingWith("disk-b", "provisioning failed");
  await addVolume("provisioned", await selectedNode());
  await complete("b", "provisioned");
  t.equal(await boundNode("disk-b"), "disk");
});

t.test("the program schedules with a profile from a UTF-16 file, once the pod's gate is removed", async (t) => {
  const file = `${server.kubeconfigFile}.scheduler.yaml`;
  const lines = [
    "\ufeffapiVersion: kubescheduler.config.k8s.io/v1",
    "kind: KubeSchedulerConfiguration",
    `clientConnection: { kubeconfig: ${JSON.stringify(server.kubeconfigFile)} }`,
    "profiles:",
    "- schedulerName: packer",
    "  pluginConfig: [{ name: NodeResourcesFit, args: { scoringStrategy: { type: MostAllocated } } }]",
  ];
  await writeFile(file, lines.join("\r\n"), "utf16le");
  const program = `${import.meta.dirname}/../../apps/scheduler/src/main.ts`;
  const child = spawn(process.execPath, [program, "--config", file, "--health-port=0", "--log-level=error"], {
    stdio: "inherit",
  });
  const exited = once(child, "exit");
  t.teardown(() => child.kill("SIGKILL"));
  await addNode("pack-small", 4);
  await addNode("pack-large", 16);
  await addPod("pack-gated", { schedulerName: "packer", schedulingGates: [{ name: "example.com/gate" }] });
  await addPod("pack-probe", { schedulerName: "packer", nodeSelector: { host: "pack-large" } });
  await boundNode("pack-probe");
  await client.patch(pods, named("pack-gated"), { spec: { schedulingGates: null } }, merge);
  t.equal(await boundNode("pack-gated"), "pack-small");
  const fieldSelector = "involvedObject.name=pack-gated";
  const event = await until(
    "an event",
    60_000,
    async () => (await client.list<Event>(resourceRefs.events, { fieldSelector })).items[0],
  );
  t.match(event, { reason: "Scheduled", source: { component: "packer" } });
  child.kill();
  t.same(await exited, [0, null]);
});
