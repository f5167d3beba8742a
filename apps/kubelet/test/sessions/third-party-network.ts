// A plugin is chained to the built-in network, and then a provider replaces that network.
import { existsSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import type { Node } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { findCniPluginDir } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { criPluginDirs, removeCriPods } from "@triarch/runtime-cri";
import { waitFor } from "@triarch/test-support";
import { podsOn } from "../support/pods.ts";
import { criEndpoint, sessionRuntime, startTestNode } from "../support/test-node.ts";

const node = await startTestNode(sessionRuntime, "10.99.7.0/24");
const pods = podsOn(node);
t.teardown(() => node.close());

const stateDir = join(node.dataDir, "cni");
const confDir = criEndpoint === undefined ? join(stateDir, "net.d") : join(tmpdir(), "run/net.d");
const builtIn = join(confDir, "00-triarch.conflist");
const showMtu = "cat /sys/class/net/eth0/mtu";

const readyCondition = (status: string, message: RegExp) =>
  waitFor(
    async () => {
      const stored = await node.client.get<Node>(resourceRefs.nodes, { name: node.name });
      const ready = stored.status?.conditions?.find(({ type }) => type === "Ready");
      return ready?.status === status && message.test(ready.message ?? "") ? ready : undefined;
    },
    { what: `Ready is ${status}: ${message}` },
  );

t.test("a chained plugin runs for the first pod after a restart", async (t) => {
  t.not(await pods.output("plain", showMtu), "1280");
  const list = JSON.parse(await readFile(builtIn, "utf8")) as { plugins: object[] };
  list.plugins.push({ type: "tuning", mtu: 1280, dataDir: stateDir });
  await writeFile(builtIn, JSON.stringify(list));
  await node.stopKubelet();
  await node.startKubelet();
  t.equal(await pods.output("chained", showMtu), "1280");
  if (criEndpoint === undefined) return;

  await node.stopKubelet();
  const { clusterId, name: nodeName } = node;
  await removeCriPods({ endpoint: criEndpoint, clusterId, nodeName, stateDir, logDir: tmpdir() });
  t.notOk(existsSync(builtIn), "a node that is down leaves nothing in the runtime's folder");
  await node.startKubelet();
  t.equal(await pods.output("after-down", showMtu), "1280");
  t.strictSame(await criPluginDirs(criEndpoint), [findCniPluginDir({ platform })]);
});

t.test("the node is NotReady until its provider is installed, and runs pods with hostNetwork", async (t) => {
  await node.stopKubelet();
  node.spawnKubelet([`--cni-conf-dir=${confDir}`, "--status-period=1"]);
  const noNetwork = /^container runtime network not ready: .*(no CNI configuration|loaded no network)/;
  t.has(await readyCondition("False", noNetwork), { reason: "KubeletNotReady" });
  t.equal(await pods.output("installer", "echo installed", {}, { hostNetwork: true }), "installed");

  const file = join(confDir, "10-provider.conflist");
  const install = (plugin: object) =>
    writeFile(file, JSON.stringify({ cniVersion: "0.4.0", name: "provider", plugins: [plugin] }));
  await mkdir(confDir, { recursive: true });
  await install({ type: "absent" });
  await readyCondition("False", /the CNI plugin absent is not in/);
  const ptp = { type: "ptp", mtu: 1300, ipam: { type: "host-local", subnet: "10.99.8.0/24", dataDir: stateDir } };
  await install(ptp);
  await readyCondition("True", /ready status/);
  t.equal(await pods.output("provided", showMtu), "1300");

  await rm(file);
  await readyCondition("False", noNetwork);
  await install(ptp);
  await readyCondition("True", /ready status/);
});
