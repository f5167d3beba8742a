// Kubernetes' cloud node controller initializes a server's and an agent's Node. `cloud-controller/` has its cloud.
import assert from "node:assert/strict";
import { cp, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import type { Lease, Node, NodeAddress } from "@triarch/apimachinery";
import type { Check } from "@triarch/host";
import { LightLab } from "@triarch/lab";
import { hasCommand, localImage, runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { startProgram } from "../support/command.ts";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { addHost } from "./light-host.ts";
import { patienceMs } from "./test-host.ts";

const timeout = 3_600_000;
const needsGo = hasCommand("go", { platform }).then((isPresent) => !isPresent && "go is not on PATH");
const skip = await needs(needsKubectl(), needsContainers(), needsGo);
const taint = { key: "node.cloudprovider.kubernetes.io/uninitialized", value: "true", effect: "NoSchedule" };

async function buildController(folder: string): Promise<string> {
  await cp(join(import.meta.dirname, "cloud-controller"), folder, { recursive: true });
  const flags = ["-mod=mod", "-trimpath", "-gcflags=all=-l -dwarf=false", "-ldflags=-s -w"];
  const env = { CGO_ENABLED: "0", GOWORK: "off" };
  await runCommand("go", ["build", ...flags, "-o", "controller", "."], {
    cwd: folder,
    env,
    timeoutMs: timeout,
    platform,
  });
  return join(folder, "controller");
}

const lines = (addresses: readonly NodeAddress[] = []): string[] =>
  addresses.map(({ type, address }) => `${type} ${address}`);
const addressesOf = (list: readonly string[]): NodeAddress[] =>
  list.map((line) => ({ type: line.split(" ")[0] ?? "", address: line.split(" ")[1] ?? "" }));

t.setTimeout(timeout);
t.test("an external cloud provider", { timeout, skip }, async (t) => {
  const folder = t.testdir();
  const program = await buildController(folder);
  const lab = await LightLab.create();
  t.teardown(() => lab.destroy());
  const [s1, a1] = [await addHost(lab, "s1", "192.0.2.11"), await addHost(lab, "a1", "198.51.100.21")];
  const flags = ["--resolv-conf=/dev/null", "--kubelet-arg=status-period=1"];
  await s1.start("server", "--cluster-init", "--worker", "--cloud-provider=external", ...flags);
  const token = await s1.triarch("token", "create", "--role", "agent");
  const ofAgent = ["--cloud-provider=external", "--provider-id=fake://i-2", ...flags];
  await a1.start("agent", "--join", s1.address, "--token", token, ...ofAgent);

  const get = async <T>(...args: string[]): Promise<T> => JSON.parse(await s1.kubectl("get", ...args, "-ojson")) as T;
  const nodeWhere = (name: string, holds: (node: Node) => boolean): Promise<Node> =>
    until(`node ${name}: ${String(holds)}`, patienceMs, async () => {
      const node = await get<Node>("node", name);
      assert.ok(holds(node), JSON.stringify([node.spec, node.status?.addresses]));
      return node;
    });
  const withAddresses = (name: string, expected: readonly string[]): Promise<Node> =>
    nodeWhere(name, ({ status }) => lines(status?.addresses).join() === expected.join());
  const networkProblems = async (): Promise<readonly Check[]> => {
    const { stdout } = await s1.try("doctor", "--cluster", "-o", "json");
    const { checks } = JSON.parse(stdout) as { checks: Check[] };
    const withPods = checks.filter(({ detail }) => detail.includes("pod traffic")).map(({ name }) => name);
    const paths = ["a1 to a1", "a1 to s1", "s1 pods to a1", "s1 pods to s1", "s1 to a1", "s1 to s1"];
    assert.deepEqual(withPods.toSorted(), paths, stdout);
    return checks.filter(({ name, result }) => result !== "ok" && name !== "backups");
  };

  await t.test("uninitialized nodes take no ordinary pod, but route, resolve and run a tolerating one", async (t) => {
    for (const { name, address } of [s1, a1]) {
      const node = await nodeWhere(name, ({ spec }) => spec?.taints?.length === 1);
      t.has(node.spec?.taints, [taint]);
      t.equal(node.metadata?.annotations?.["alpha.kubernetes.io/provided-node-ip"], address);
      t.strictSame(lines(node.status?.addresses), [`InternalIP ${address}`, `Hostname ${name}`]);
    }
    const onAgent = JSON.stringify({ spec: { nodeSelector: { "topology.kubernetes.io/zone": "zone-b" } } });
    const command = ["--command", "--", "sh", "-c", "echo started; exec sleep 1000"];
    await s1.kubectl("run", "web", `--image=${localImage}`, `--overrides=${onAgent}`, ...command);
    await until("the scheduler names the taint", patienceMs, async () => {
      assert.match(await s1.kubectl("get", "pod", "web", "-o", "jsonpath={.status.conditions}"), /taint/);
      return true;
    });
    t.strictSame(await networkProblems(), []);
    t.strictSame((await s1.status()).problems, []);
  });

  // The agent is known to the cloud only by its id, and its address is a public one there.
  const ofS1 = ["InternalIP 192.0.2.11", "ExternalIP 192.0.2.111", "InternalDNS s1.cloud.test", "Hostname s1"];
  const ofA1 = ["ExternalIP 198.51.100.21", "Hostname ip-21"];
  const instances = join(folder, "instances.json");
  const publish = async (serverAddresses: readonly string[]): Promise<void> => {
    const list = [
      { Name: "s1", ProviderID: "fake://i-1", Zone: "zone-a", NodeAddresses: addressesOf(serverAddresses) },
      { Name: "other", ProviderID: "fake://i-2", Zone: "zone-b", NodeAddresses: addressesOf(ofA1) },
    ];
    await writeFile(`${instances}.new`, JSON.stringify(list));
    await rename(`${instances}.new`, instances);
  };
  await publish(ofS1);
  const startController = () =>
    startProgram("env", [...lab.machine("s1").network.enter, program, s1.kubeconfig, instances]);
  let controller = startController();
  const stopController = async (): Promise<void> => {
    controller.signal("SIGKILL");
    await controller.ended(patienceMs);
  };
  t.teardown(stopController);

  await t.test("the controller initializes them, and the hosts still reach each other", async (t) => {
    const [server, agent] = [await withAddresses("s1", ofS1), await withAddresses("a1", ofA1)];
    t.strictSame([server.spec?.providerID, agent.spec?.providerID], ["fake://i-1", "fake://i-2"]);
    t.strictSame([server.spec?.taints, agent.spec?.taints], [undefined, undefined]);
    await s1.kubectl("wait", "--for=condition=Ready", "pod/web", "--timeout=100s");
    t.equal(await s1.kubectl("logs", "web"), "started");
    t.strictSame(await networkProblems(), []);
    t.has((await s1.status()).nodes, [{ internalIp: a1.address }, { internalIp: s1.address }]);
  });

  await t.test("the cloud's addresses outlast the status of a restarted kubelet", async (t) => {
    await stopController();
    await a1.stop();
    await a1.start("agent", "--kubelet-arg=max-pods=77");
    const { spec, status } = await nodeWhere("a1", (node) => node.status?.capacity?.["pods"] === "77");
    t.strictSame(lines(status?.addresses), ofA1);
    t.notMatch(JSON.stringify(spec), taint.key);
    t.strictSame(lines((await get<Node>("node", "s1")).status?.addresses), ofS1);
    controller = startController();
  });

  await t.test("a changed address and a second registration are followed", async (t) => {
    const changed = ofS1.with(1, "ExternalIP 192.0.2.112");
    await publish(changed);
    const before = await withAddresses("s1", changed);
    await s1.kubectl("delete", "node", "s1");
    const { metadata, spec } = await withAddresses("s1", changed);
    t.not(metadata?.uid, before.metadata?.uid);
    t.equal(spec?.providerID, "fake://i-1");
    await until("the new Node owns the Lease", patienceMs, async () => {
      const lease = await get<Lease>("-n", "kube-node-lease", "lease", "s1");
      return lease.metadata?.ownerReferences?.[0]?.uid === metadata?.uid ? true : undefined;
    });
  });
});
