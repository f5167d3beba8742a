// What the kubelet relies on in every runtime.
import type { Test } from "tap";
import type { ContainerConfig, NodeRuntime, SandboxConfig } from "@triarch/cri";
import { localImage } from "@triarch/machine";
import { until } from "./test-node.ts";

const pod = { uid: "uid-1", namespace: "default", name: "one" };
const sandboxConfig: SandboxConfig = {
  pod,
  attempt: 0,
  hostname: "one",
  hostNetwork: false,
  hostPid: false,
  portMappings: [],
  sysctls: {},
};
const containerConfig: ContainerConfig = {
  name: "main",
  attempt: 0,
  image: localImage,
  command: ["sleep", "1000"],
  env: [],
  mounts: [],
  resources: { cpuShares: 100 },
  annotation: "note",
  security: {
    privileged: false,
    readOnlyRootFilesystem: false,
    supplementalGroups: [],
    addCapabilities: [],
    dropCapabilities: [],
    noNewPrivileges: false,
  },
  stdin: false,
  tty: false,
};

export async function checkRuntimeContract(t: Test, runtime: NodeRuntime): Promise<void> {
  const stop = new AbortController();
  t.teardown(() => stop.abort());
  const changed = new Set<string>();
  runtime.subscribe((uid) => changed.add(uid), stop.signal);
  const newest = async () => (await runtime.getPod(pod.uid))?.containers[0];
  const fingerprint = async () => (await runtime.listPods())[0]?.fingerprint;

  t.match(await runtime.version(), /^\d+\./);
  t.equal((await runtime.imageInfo(localImage))?.id, await runtime.imageId(localImage));
  await t.rejects(runtime.createSandbox(sandboxConfig), /no podCIDR/);
  runtime.setPodCidr("10.99.8.0/24");
  const sandbox = await runtime.createSandbox(sandboxConfig);
  t.match(sandbox, { pod, attempt: 0, ready: true, ip: /^10\.99\.8\./ });

  const first = await runtime.createContainer(sandbox, containerConfig);
  t.match(await newest(), { id: first, sandboxId: sandbox.id, annotation: "note", state: { kind: "created" } });
  const before = await fingerprint();
  await runtime.startContainer(first);
  t.match(await newest(), { state: { kind: "running" }, resources: { cpuShares: 100 } });
  t.not(await fingerprint(), before);
  await until("a change is reported", () => changed.has(pod.uid) || undefined);
  const resources = { cpuShares: 200, cpuQuotaMicros: 50_000, memoryLimitBytes: 32 * 1024 * 1024 };
  await runtime.updateContainer(first, resources);
  t.same((await newest())?.resources, resources);
  await runtime.stopContainer(first, 0);
  await runtime.stopContainer(first, 0);
  t.match(await newest(), { state: { kind: "exited" } }, "stopping is idempotent");
  const second = await runtime.createContainer(sandbox, { ...containerConfig, attempt: 1 });
  t.match((await runtime.getPod(pod.uid))?.containers, [{ id: second }, { id: first }], "the newest comes first");

  await runtime.collectGarbage();
  t.same((await runtime.getPod(pod.uid))?.sandboxes, [sandbox], "collection leaves a live sandbox alone");
  await runtime.removeSandbox(sandbox.id);
  await runtime.removeSandbox(sandbox.id);
  t.equal((await runtime.getPod(pod.uid))?.containers.length, 2, "exited containers outlive their sandbox");
  for (const id of [first, second, second]) await runtime.removeContainer(id);
  await t.rejects(runtime.startContainer(first));

  const host = await runtime.createSandbox({ ...sandboxConfig, hostNetwork: true });
  t.same([host.ready, host.ip], [true, undefined], "host networking needs no address");
  await runtime.removeSandbox(host.id);
  t.same([await runtime.getPod(pod.uid), await runtime.listPods(), await runtime.usage()], [undefined, [], []]);
}
