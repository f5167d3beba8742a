// What a newcomer does on one machine that already has a firewall or a runtime.
import t from "tap";
import { hostPackages, needsLab } from "@triarch/lab";
import { blockWith } from "../docs/install-guide.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { openFirewall } from "./firewalls.ts";
import { HostLab } from "./host-lab.ts";
import { serve } from "./workload.ts";

const timeout = 900_000;
const skip = await needs(needsLab(), needsKubectl());
const address = "192.0.2.11";

t.setTimeout(6 * timeout);

for (const firewall of ["ufw", "firewalld"] as const) {
  t.test(`sudo triarch up behind ${firewall}`, { timeout, skip }, async (t) => {
    const host = await (await HostLab.of(t)).addHost("laptop", address, { firewall });
    await host.run("systemd-sysusers --inline 'u user 1000 - /home/user /bin/sh'; install -d -o user /home/user");
    await host.run("echo 'user ALL=NOPASSWD: ALL' > /etc/sudoers.d/user");
    const asUser = (command: string) => host.run(`cd ~user; runuser -u user -- ${command} 2>&1`);
    const output = await asUser("sudo triarch up --detach --masters 1 --no-example");
    const [, kubeconfig = ""] = /KUBECONFIG=(\S+)/.exec(output) ?? [];
    t.match(await asUser(`kubectl --kubeconfig ${kubeconfig} get nodes`), /^w2 +Ready/m);
    t.match(await serve(host, kubeconfig), /^hello-/);
    await asUser("sudo triarch down");
    t.notMatch(
      await host.run(firewall === "ufw" ? "iptables-save" : "firewall-cmd --get-active-zones"),
      /\btri\w{6}\b/,
    );
  });

  t.test(`a server behind ${firewall}`, { timeout, skip }, async (t) => {
    const host = await (await HostLab.of(t)).addHost("s1", address, { firewall });
    t.match(await host.triarch("doctor"), new RegExp(`^${firewall} +warning`, "m"));
    await openFirewall(host, firewall);
    await host.run(blockWith("--cluster-init"));
    t.match(await host.triarch("doctor"), new RegExp(`^${firewall} +ok`, "m"));
    t.match(await serve(host), /^hello-/);
  });
}

t.test("the package keeps an existing containerd", { timeout, skip }, async (t) => {
  const lab = await HostLab.of(t);
  const mirrored = [...hostPackages, "docker.io"];
  const host = await lab.addHost("s1", address, { runtime: "containerd", version: "none", mirrored });
  await host.upload(await lab.packages.debOf("current"));
  await host.machine.run(blockWith("apt-get install"), { input: "y\n" });
  await t.rejects(host.run("command -v dockerd"));
  await host.run(blockWith("--cluster-init"));
  t.match(await host.kubectl("get", "nodes", "-o", "wide"), /containerd:\/\/v?2\./);
  t.match(await serve(host), /^hello-/);
});

t.test("the API server for tests needs no /proc", { timeout, skip }, async (t) => {
  const host = await (await HostLab.of(t)).addHost("laptop", address);
  const program = `import { execFileSync } from "node:child_process";
    import { startTestApiServer } from "/usr/lib/triarch/dist/testing.js";
    const server = await startTestApiServer();
    execFileSync("kubectl", ["--kubeconfig", server.kubeconfigFile, "create", "namespace", "demo"], { stdio: "inherit" });
    await server.stop();`;
  await host.machine.disk.write("example.mjs", program);
  const script = "umount --lazy /proc; test ! -e /proc/self; /usr/lib/triarch/bin/node example.mjs";
  t.equal(await host.run(`unshare --mount sh -ec '${script}'`), "namespace/demo created");
  await t.rejects(host.run("pgrep node"), "the server has exited");
});
