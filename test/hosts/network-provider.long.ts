// What hosts say before a third-party network is installed, and about a runtime that lacks the CNI plugins.
import { existsSync } from "node:fs";
import { mkdtemp, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { checkSystem } from "@triarch/host";
import { LightLab } from "@triarch/lab";
import { hasCommand, removeMountedTree, runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { newNetworkNamespace, sessionContainerd } from "../../apps/kubelet/test/support/session.ts";
import { needsContainers } from "../support/requirements.ts";
import { addHost } from "./light-host.ts";
import { patienceMs } from "./test-host.ts";

const timeout = 600_000;
const skip = await needsContainers();
const lacksContainerd =
  skip || (!(await hasCommand("containerd", { platform: systemPlatform })) && "there is no containerd");

t.setTimeout(2 * timeout);
await t.test("hosts start without their provider, and say what is missing", { timeout, skip }, async (t) => {
  const lab = await LightLab.create();
  t.teardown(() => lab.destroy());
  const [s1, a1] = [await addHost(lab, "s1", "192.0.2.11"), await addHost(lab, "a1", "192.0.2.21")];
  const flags = ["--resolv-conf=/dev/null", `--kubelet-arg=cni-conf-dir=${join(a1.folder, "net.d")}`];
  const server = s1.launch("server", "--cluster-init", "--pod-routing=none", ...flags);
  await server.waitForOutput(" is ready", patienceMs);
  const unreachable = /warning.*cannot reach webhooks.*--worker/;
  t.match(server.output(), unreachable);
  t.match((await s1.try("doctor")).stdout, /cannot reach webhooks/);
  const token = await s1.triarch("token", "create", "--role", "agent");
  await a1.start("agent", "--join", s1.address, "--token", token, ...flags);
  t.match((await s1.try("status")).stdout, unreachable);
  t.match((await s1.status()).problems, [/node a1 is not ready: container runtime network not ready: no CNI config/]);

  const [supervisor] = await a1.pids();
  const children = (await runCommand("ps", ["-o", "pid=", "--ppid", String(supervisor)], { platform: systemPlatform }))
    .trim()
    .split(/\s+/);
  const commands = await Promise.all(children.map((pid) => readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "")));
  const kubelets = commands.filter((line) => line.startsWith("kubelet\0"));
  t.match(kubelets, ["\0--root-dir\0/var/lib/kubelet\0"], "CSI installers find the kubelet, which is a thread here");
});

await t.test("the plugins are looked for where containerd looks", { timeout, skip: lacksContainerd }, async (t) => {
  await using resources = new AsyncDisposableStack();
  const folder = resources.adopt(await mkdtemp(join(tmpdir(), "plugins-")), (path) =>
    removeMountedTree(path, { platform: systemPlatform }),
  );
  const enter = await newNetworkNamespace(resources);
  const endpoint = await sessionContainerd({ folder, enter, clusterId: "plugins" }, resources);
  const settings = { runtime: "cri", "container-runtime-endpoint": endpoint };
  const checkWith = async (exists: typeof existsSync) => {
    const platform = { ...systemPlatform, files: { ...systemPlatform.files, existsSync: exists } };
    return (await checkSystem({ role: "agent", name: "a1", address: "192.0.2.21", settings }, folder, { platform })).at(
      -1,
    );
  };
  t.has(await checkWith(existsSync), { name: "runtime's CNI plugins", result: "ok" });
  const elsewhere: typeof existsSync = (path) =>
    String(path).endsWith("/bridge") && !String(path).startsWith("/proc") && !String(path).startsWith("/sys")
      ? path === "/opt/cni/bin/bridge"
      : existsSync(path);
  t.match(await checkWith(elsewhere), { result: "warning", remedy: 'set bin_dir to "/opt/cni/bin"' });
});
