// Runs the commands of the guides to installing that need a whole machine: the .deb, systemd, firewalls and removal.
import { basename } from "node:path";
import t, { type Test } from "tap";
import { findKubectl } from "../../tools/test/client-programs.ts";
import { buildPackages } from "../install/build-packages.ts";
import { Guest, needsGuest, patienceMs } from "../install/guest.ts";
import { run } from "../install/run.ts";
import { top } from "../support/cluster.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { blockWith, fromGuide } from "./install-guide.ts";

const timeout = 5_300_000;
const hostsSubnet = "10.0.2.0/24";
const kubectl = "kubectl --kubeconfig /var/lib/triarch/kubeconfig";

async function prepare(t: Test, guest: Guest): Promise<void> {
  const [[deb = ""]] = await Promise.all([buildPackages(guest.folder, "--format=deb", "--arch=x64"), guest.boot()]);
  await guest.copyIn(deb, `/root/${basename(deb)}`);
  const kubectlFile = await run("which", [(await findKubectl(top)) ?? "kubectl"]);
  await guest.copyIn(kubectlFile.trim(), "/usr/local/bin/kubectl");
  const install = "apt-get install --install-recommends ./triarch_*_amd64.deb";
  await guest.run(`echo y | ${fromGuide(install)}`);
  t.match(await guest.run(fromGuide("triarch doctor")), /Docker Engine +ok/);
}

async function serve(t: Test, guest: Guest): Promise<void> {
  // The guest is in another subnet. install.long.ts covers the virtual IP.
  const install = blockWith("--cluster-init").replace(fromGuide(" --virtual-ip 192.0.2.10"), "");
  t.match(await guest.run(install), /The server guest is ready[^]*triarch1:/);
  t.match(await guest.run(blockWith("create deployment hello")), /successfully rolled out\nhello-\S+$/);
}

/** Waits, because a firewall that loads its rules may remove kube-proxy's until the next sync. */
async function podReachesService(t: Test, guest: Guest): Promise<void> {
  const request = `${kubectl} exec deployment/hello -- timeout 5 wget -qO- http://hello.default.svc.cluster.local/`;
  t.match(await until("DNS and the Service from a pod", patienceMs / 3, () => guest.run(request)), /^hello-/);
}

async function withUfw(t: Test, guest: Guest): Promise<void> {
  await guest.run("ufw allow ssh; ufw --force enable");
  t.match(await guest.run("triarch doctor"), /^ufw +warning/m);
  await guest.run(fromGuide("ufw allow from HOSTS_SUBNET").replace("HOSTS_SUBNET", hostsSubnet));
  t.match(await guest.run("triarch doctor"), /^ufw +ok/m);
  await podReachesService(t, guest);
  await guest.run("ufw disable");
}

async function withFirewalld(t: Test, guest: Guest): Promise<void> {
  await guest.run("systemctl start firewalld");
  t.match(await guest.run("triarch doctor"), /^firewalld +warning/m);
  await guest.run(blockWith("firewall-cmd").replace("HOSTS_SUBNET", hostsSubnet));
  t.match(await guest.run("triarch doctor"), /^firewalld +ok/m);
  await podReachesService(t, guest);
}

async function remove(t: Test, guest: Guest): Promise<void> {
  await guest.run(fromGuide("triarch service uninstall"));
  await guest.run(fromGuide("triarch down --data-dir /var/lib/triarch --delete-data"));
  await guest.run(`echo y | ${fromGuide("apt-get purge triarch")}`);
  t.equal(await guest.run("docker ps -aq; find /etc /usr/bin /usr/lib /var/lib -maxdepth 3 -name 'triarch*'"), "");
}

t.setTimeout(timeout);
t.test("the install guide on Debian 13", { timeout, skip: await needs(needsGuest(), needsKubectl()) }, async (t) => {
  const guest = await Guest.create(19_647);
  t.teardown(() => guest.destroy());
  await t.test("prepare the machine", { timeout }, (t) => prepare(t, guest));
  if (!t.passing()) return;
  await t.test("run a workload under systemd", { timeout }, (t) => serve(t, guest));
  await t.test("ufw", { timeout }, (t) => withUfw(t, guest));
  await t.test("firewalld", { timeout }, (t) => withFirewalld(t, guest));
  await t.test("remove the host", { timeout }, (t) => remove(t, guest));
});
