// Promise 15 on real machines: triarch repairs what it writes, opens only what was published, and leaves nothing behind.
import { writeFile } from "node:fs/promises";
import t, { type Test } from "tap";
import { needsLab, type Firewall } from "@triarch/lab";
import { tryCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { openFirewall } from "./firewalls.ts";
import { machineState, trials, virtualIp } from "./host-damage.ts";
import { HostLab } from "./host-lab.ts";
import { dataDir, type LabHost } from "./lab-host.ts";
import { apply, awaitResponse, fetchFromOutside, startWebPod, webClusterIp } from "./web-pod.ts";

type Runtime = "docker" | "containerd";

const timeout = 1_200_000;
const repairedWithinMs = 60_000;
const skip = await needs(needsLab(), needsKubectl());
const flushRules = "for table in nat filter; do iptables -t $table -F; iptables -t $table -X; done";
const uninstall = `triarch service uninstall; triarch down --data-dir ${dataDir} --delete-data`;
const install = (runtime: Runtime): string =>
  `triarch service install server --cluster-init --worker --runtime ${runtime === "docker" ? "docker" : "cri"}`;

t.setTimeout(4 * timeout);
// They mostly wait for the next repair.
t.jobs = 2;
for (const runtime of ["docker", "containerd"] as const) {
  t.test(`the inventory on ${runtime}`, { timeout, skip }, (t) => repairsAndRemoves(t, runtime));
  for (const firewall of ["ufw", "firewalld"] as const)
    t.test(`${runtime} behind ${firewall}`, { timeout, skip }, (t) => opensOnlyPublished(t, runtime, firewall));
  t.test(`hostPorts from the last release and back on ${runtime}`, { timeout, skip }, (t) =>
    changesVersion(t, runtime),
  );
}

async function repairsAndRemoves(t: Test, runtime: Runtime): Promise<void> {
  const lab = await HostLab.of(t);
  const host = await lab.addHost("s1", "192.0.2.11", { runtime, version: "none" });
  const state = async () => (await host.run(machineState)).split("\n");
  await host.run(
    "printf '[Login]\\nInhibitDelayMaxSec=5\\n' >>/etc/systemd/logind.conf; systemctl restart systemd-logind",
  );
  await host.run("mkdir -p /root/.cache");
  const before = await state();
  await host.install(await lab.packages.debOf("current"));
  await host.run(`${install(runtime)} --virtual-ip ${virtualIp} --node-failover 10s --pod-routing vxlan`);
  await startWebPod(host);
  // A second node, so that there is a tunnel.
  await apply(
    host,
    "{apiVersion: v1, kind: Node, metadata: {name: other}, status: {addresses: [{type: InternalIP, address: 192.0.2.1}]}}",
  );
  await awaitResponse(lab, `${host.address}:30080`);
  await until("the tunnel and the bridge's port", repairedWithinMs, () =>
    host.run("ip route | grep '^10.*triarch-vx'; ip link | grep 'group 98'"),
  );

  const variables = { POD: await host.kubectl("get", "pod", "web", "-o", "jsonpath={.metadata.uid}") };
  const hasCpuController = /\bcpu\b/.test(await host.run("cat /sys/fs/cgroup/cgroup.controllers"));
  // Docker has no CNI folder, and containerd needs no setting. Without the controller, the kubelet's own tests cover cgroups.
  const absent = [
    ...(runtime === "docker" ? ["cniList"] : ["liveRestore"]),
    ...(hasCpuController ? [] : ["podCgroups"]),
  ];
  const items = [];
  for (const [id, trial] of Object.entries(trials))
    if (!absent.includes(id)) items.push({ id, trial, intact: await host.run(trial.read, variables) });
  for (const damage of ["remove", "stale"] as const) {
    const repairs = [];
    for (const { id, trial, intact } of items) {
      const damaged = await host.run(`(${trial[damage]}) >/dev/null; (${trial.read}) || true`, variables);
      t.not(damaged, intact, `${damage} changes ${id}`);
      const isRepaired = async () => (await host.run(trial.read, variables)) === intact || undefined;
      repairs.push(t.resolves(until(id, repairedWithinMs, isRepaired, 1_000), `${id} is restored after ${damage}`));
    }
    await Promise.all(repairs);
    t.ok(await awaitResponse(lab, `${host.address}:443`), "the pod serves again");
  }

  await host.run(`${uninstall}; dpkg --purge triarch`);
  const after = await state();
  t.same(
    after.filter((line) => !before.includes(line)),
    [],
    "nothing stays",
  );
  t.same(
    before.filter((line) => !after.includes(line)),
    [],
    "and nothing is lost",
  );
}

async function opensOnlyPublished(t: Test, runtime: Runtime, firewall: Firewall): Promise<void> {
  const lab = await HostLab.of(t);
  const host = await lab.addHost("s1", "192.0.2.11", { runtime, firewall });
  const { publicAddress } = host.machine;
  await openFirewall(host, firewall);
  await host.run(`${install(runtime)} --bind-address ${host.address}`);
  await startWebPod(host);
  const podIp = await host.kubectl("get", "pod", "web", "-o", "jsonpath={.status.podIP}");
  await lab.lab.router.run(`ip route add 10.0.0.0/8 via ${publicAddress}`);
  const reload = firewall === "ufw" ? "ufw disable; ufw --force enable" : "firewall-cmd --reload";
  for (const [when, script] of Object.entries({ "at first": "true", "after a reload": `${flushRules}; ${reload}` })) {
    await host.run(script);
    for (const port of [443, 30080])
      t.ok(await awaitResponse(lab, `${publicAddress}:${port}`), `${port} is open ${when}`);
    const closed = [`${publicAddress}:10256/healthz`, `${podIp}:8080`, `${webClusterIp}:8080`];
    await Promise.all(closed.map(async (url) => t.equal(await fetchFromOutside(lab, url), "closed", `${url} ${when}`)));
    const query = "nslookup -type=a web.default.svc.cluster.local 10.96.0.10";
    t.notMatch(await lab.lab.router.run(`timeout 3 busybox ${query} || true`), webClusterIp, `DNS is closed ${when}`);
    t.match(await host.kubectl("exec", "web", "--", ...query.split(" ")), webClusterIp, "but not for pods");
  }
  t.match(
    (await host.try("doctor")).stdout,
    new RegExp(`${publicAddress}[^]*\\b443\\b.*default/web`),
    "doctor lists the port",
  );
  if (firewall === "ufw") {
    await host.run("ufw route deny in on eth1");
    t.ok(await awaitResponse(lab, `${publicAddress}:443`, "closed"), "a rule can deny a hostPort");
  }
  await host.triarch("config", "set", "nodeport-addresses", "primary");
  for (const port of [443, 30080]) {
    t.ok(await awaitResponse(lab, `${publicAddress}:${port}`, "closed"), `nodeport-addresses closes ${port}`);
    t.ok(await awaitResponse(lab, `${host.address}:${port}`), "except on the node's address");
  }
  await uninstallFreesPort(t, lab, host);
}

async function changesVersion(t: Test, runtime: Runtime): Promise<void> {
  const lab = await HostLab.of(t);
  const host = await lab.addHost("s1", "192.0.2.11", { runtime, version: "0.5.0" });
  const url = `${host.address}:443`;
  const changeTo = async (version: "current" | "0.5.0"): Promise<void> => {
    await host.install(await lab.packages.debOf(version));
    await host.run("systemctl restart triarch-server");
    if (version === "current")
      await until("the end of portmap's rules", 90_000, () => host.run("! iptables-save | grep CNI-DN-"));
  };
  const replacePod = async (text: string): Promise<void> => {
    await host.kubectl("delete", "pod", "web");
    await startWebPod(host, text);
    t.ok(await awaitResponse(lab, url, text), `a pod that starts ${text} has its port`);
  };
  /** One connection lasts throughout, and a new one is made ten times a second. */
  const withoutGap = async (version: "current" | "0.5.0"): Promise<void> => {
    const done = `${lab.lab.folder}/done`;
    const client = `rm -f ${done}; exec 3<>/dev/tcp/${host.address}/7
      until [ -e ${done} ]; do echo x >&3; read -t 5 <&3; exec 4<>/dev/tcp/${host.address}/443; sleep 0.1; done`;
    const [enter = "", ...args] = lab.lab.router.enter;
    const traffic = tryCommand(enter, [...args, "bash", "-ec", client], { timeoutMs: 600_000, platform });
    await changeTo(version).finally(() => writeFile(done, ""));
    t.match(await traffic, { exitCode: 0 }, `no connection fails on the way to the ${version} version`);
  };
  await host.run(install(runtime));
  await startWebPod(host);
  await awaitResponse(lab, url);
  await withoutGap("current");
  await replacePod("upgraded");
  // As after a reboot: nothing of portmap is left, so it will append its jumps after ours.
  await host.run(flushRules);
  await awaitResponse(lab, url, "upgraded");
  await withoutGap("0.5.0");
  await replacePod("rolled-back");
  await withoutGap("current");
  await uninstallFreesPort(t, lab, host);
}

async function uninstallFreesPort(t: Test, lab: HostLab, host: LabHost): Promise<void> {
  await host.run(`${uninstall}; echo machine >/run/index.html; systemd-run busybox httpd -f -p 443 -h /run`);
  t.ok(await awaitResponse(lab, `${host.address}:443`, "machine"), "the port belongs to the machine again");
  t.notMatch(await host.run("iptables-save"), /CNI-|KUBE-|TRIARCH-/);
}
