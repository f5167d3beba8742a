// A pod with a claim, from its driver's registration to its end. On a runtime without CDI, the pod must not start.
import { mkdir, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import type { Node, Pod } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { waitFor } from "@triarch/test-support";
import { socketClient } from "@triarch/grpc";
import { podResourcesMethods } from "../../src/server/pod-resources-api.ts";
import { cdiKind, claimSpec, requestNames, reservedStatus, startClaimDriver } from "../support/claim-driver.ts";
import { mainStatus, namespace, podsOn } from "../support/pods.ts";
import { connectRuntime } from "../support/session-runtime.ts";
import { podGone, sessionRuntime, startTestNode } from "../support/test-node.ts";

const node = await startTestNode(sessionRuntime, "10.99.7.0/24");
const { client } = node;
const pods = podsOn(node);
const driverName = "gpu.example.com";
const driver = await startClaimDriver(join(node.dataDir, "kubelet/plugins_registry/gpu.sock"), driverName);
const runtime = await connectRuntime(node.clusterId);
const { cdiDevices: hasCdi = false } = await runtime.features();
await runtime.close();
const specFile = `/var/run/cdi/${node.clusterId}.json`;
t.teardown(async () => {
  await driver.close();
  await node.close();
  await rm(specFile, { force: true });
});

/** Its container has the request `a`. */
async function createPod(name: string, script: string, restartPolicy: string): Promise<void> {
  await pods.object(resourceRefs.resourceClaims, name, { spec: claimSpec });
  const resources = { claims: [{ name: "gpu", request: "a" }] };
  const resourceClaims = [{ name: "gpu", resourceClaimName: name }];
  const { metadata } = await pods.create(name, script, { resources }, { resourceClaims, restartPolicy });
  const status = reservedStatus(driverName, name, [metadata?.uid ?? ""]);
  const options = { type: "merge", subresource: "status" } as const;
  await client.patch(resourceRefs.resourceClaims, { namespace, name }, { status }, options);
}

const remove = (name: string, gracePeriodSeconds = 1) =>
  client.delete(resourceRefs.pods, { namespace, name }, { gracePeriodSeconds });

t.test("the node lists its runtime's handlers", async (t) => {
  const names = await waitFor(
    async () => {
      const { status } = await client.get<Node>(resourceRefs.nodes, { name: node.name });
      return status?.runtimeHandlers?.map(({ name }) => name);
    },
    { what: "the handlers are reported" },
  );
  t.ok(names.includes("runc") || names.includes("crun"), names.join());
});

t.test("without CDI, a pod gets an event and does not start", { skip: hasCdi && "the runtime has CDI" }, async (t) => {
  await createPod("p", "true", "Never");
  await waitFor(
    async () => {
      const { items } = await client.list(resourceRefs.events, { namespace });
      return /FailedPrepareDynamicResources.*needs CDI.*use CRI-O/.test(JSON.stringify(items)) || undefined;
    },
    { what: "the event names the remedy" },
  );
  t.same(await pods.containers("p", true), []);
  await remove("p");
  await podGone(client, "p");
  t.same(driver.calls, ["prepare p", "unprepare p"]);
});

const skip = !hasCdi && "needs a runtime with CDI";

t.test("a container gets its device, and the pod ends only when it is unprepared", { skip }, async (t) => {
  const devices = requestNames.map((name) => ({
    name,
    containerEdits: { env: [`GPU_${name}=1`], deviceNodes: [{ path: `/dev/gpu-${name}`, hostPath: "/dev/zero" }] },
  }));
  await mkdir("/var/run/cdi", { recursive: true });
  await writeFile(`${specFile}.new`, JSON.stringify({ cdiVersion: "0.5.0", kind: cdiKind, devices }));
  await rename(`${specFile}.new`, specFile);
  const script = "env | grep GPU_; ls /dev/gpu-*; head -c 3 /dev/gpu-a | wc -c; until [ -e /end ]; do sleep 0.1; done";
  await createPod("job", script, "Never");
  t.equal(await pods.logged("job", "3"), "GPU_a=1\n/dev/gpu-a\n3\n");

  await using containers = await connectRuntime(node.clusterId);
  const id = (await pods.containers("job"))[0]?.id ?? "";
  t.match(await containers.exec(id, ["env"], 30_000), { output: /^GPU_a=1$/m }, "commands get its variables too");

  driver.report("job-a", 2, "too hot");
  const healthOf = (pod: Pod) => mainStatus(pod)?.allocatedResourcesStatus?.[0]?.resources?.[0];
  t.match(healthOf(await pods.where("job", (pod) => healthOf(pod)?.health === "Unhealthy")), { message: "too hot" });
  const lister = socketClient(join(node.dataDir, "kubelet/pod-resources/kubelet.sock"));
  const listed = await lister.call(podResourcesMethods.list, {}, { timeoutMs: 30_000 }).finally(() => lister.close());
  const claims = [{ name: "job", namespace, devices: [{ driver: driverName, pool: "pool", name: "job-a" }] }];
  t.match(listed, { pods: [{ name: "job", containers: [{ name: "main", claims }] }] });

  driver.failing.add("job");
  // The container may exit before the command does.
  await containers.exec(id, ["touch", "/end"], 30_000).catch(() => undefined);
  t.match(await pods.event("job", "FailedUnprepareDynamicResources"), /injected/);
  const exited = await pods.where("job", (pod) => mainStatus(pod)?.state?.terminated);
  t.equal(exited.status?.phase, "Running");
  driver.failing.clear();
  const finished = await pods.finished("job");
  t.same([finished.status?.phase, healthOf(finished)?.health], ["Succeeded", "Unhealthy"]);
});

t.test("a restarted kubelet keeps a pod's claims, and releases those of a deleted pod", { skip }, async (t) => {
  for (const name of ["kept", "deleted"]) await createPod(name, "ls /dev/gpu-*; exec sleep 1000", "Always");
  for (const name of ["kept", "deleted"]) await pods.where(name, (pod) => mainStatus(pod)?.ready);
  await node.stopKubelet("SIGKILL");
  driver.calls.length = 0;
  await remove("deleted", 0);
  await using containers = await connectRuntime(node.clusterId);
  await containers.stopContainer((await pods.containers("kept"))[0]?.id ?? "", 0);
  await node.startKubelet();
  await pods.where("kept", (pod) => mainStatus(pod)?.restartCount === 1 && mainStatus(pod)?.ready);
  t.equal(await pods.logged("kept", "gpu"), "/dev/gpu-a\n");
  await waitFor(() => driver.calls[0], { what: "the deleted pod's claim is unprepared" });
  t.same(driver.calls, ["unprepare deleted"]);
});
