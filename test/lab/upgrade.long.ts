// Follows docs/guides/upgrades.md from the .deb of 0.4.0, on hosts in a VPN. That release has moved one of them by accident.
import t, { type Test } from "tap";
import { needsLab } from "@triarch/lab";
import { version } from "@triarch/reporting";
import { GuideReader } from "../docs/guide-reader.ts";
import { blockWith } from "../docs/install-guide.ts";
import { healthy } from "../hosts/servers.ts";
import { patienceMs } from "../hosts/test-host.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { HostLab } from "./host-lab.ts";
import { dataDir, type LabHost } from "./lab-host.ts";

const timeout = 1_800_000;
const reader = new GuideReader("upgrades.md");

const installFlags = ({ address }: LabHost): string => `--bind-address ${address}`;

async function awaitAddress(host: LabHost, wanted: string): Promise<void> {
  await until(`${host.name} at ${wanted}`, patienceMs, async () => {
    const { address } = JSON.parse(await host.run(`cat ${dataDir}/host.json`)) as { address: string };
    return address === wanted || undefined;
  });
}

async function moveBack(t: Test, server: LabHost, agent: LabHost): Promise<void> {
  const remedy = /moved this host[^]*?`(triarch [^`]+)`/;
  const [, command = ""] = remedy.exec((await agent.try("doctor")).stdout) ?? [];
  t.equal(command, `triarch service install agent --bind-address ${agent.address}`, "doctor prints the way back");
  t.match((await agent.try("status")).stdout, command, "and so does status");
  await agent.run(command);
  await awaitAddress(agent, agent.address);
  t.notMatch(await agent.run("ss -Hltn"), agent.machine.publicAddress, "no port is open on the public address");
  t.notMatch((await agent.try("doctor")).stdout, remedy);
  await healthy(server, 3);
}

t.setTimeout(timeout);
t.test("an upgrade from 0.4.0", { timeout, skip: await needs(needsLab(), needsKubectl()) }, async (t) => {
  const lab = await HostLab.of(t, { network: "vpn" });
  const add = (name: string, last: number) => lab.addHost(name, `192.0.2.${last}`, { version: "0.4.0" });
  const hosts = await Promise.all([add("s1", 11), add("s2", 12), add("s3", 13), add("a1", 21)]);
  const [s1, s2, s3, a1] = hosts;
  await s1.run(`triarch service install server --cluster-init --node-failover 10s --worker ${installFlags(s1)}`);
  const joining = `--join ${s1.url} --token ${await s1.triarch("token", "create", "--role", "server")}`;
  for (const host of [s2, s3, a1])
    await host.run(`triarch service install ${host === a1 ? "agent" : "server"} ${joining} ${installFlags(host)}`);
  await s1.run(blockWith("create deployment hello"));
  await a1.run("systemctl stop vpn");
  await awaitAddress(a1, a1.machine.publicAddress);
  await a1.run("systemctl start vpn");
  await healthy(s1, 3);
  const containers = () => s1.run("docker ps --quiet");
  const before = await containers();
  t.not(before, "");

  // An upgrade cannot skip a minor version.
  for (const version of ["0.5.0", "released"] as const) {
    for (const host of hosts) await host.install(await lab.packages.debOf(version));
    await s1.triarch("upgrade");
  }
  for (const host of hosts) {
    await host.upload(await lab.packages.debOf("current"));
    t.match(await reader.follow(host, "apt-get install"), "keeps its version until you run `triarch upgrade`");
  }
  t.comment("%s", await reader.follow(s1, "--dry-run"));
  t.comment("%s", await reader.follow(s1, "triarch upgrade\n"));
  const versions = await s1.kubectl("get", "hosts", "-o", "jsonpath={.items[*].status.version}");
  t.same(versions.split(" "), Array(hosts.length).fill(version));
  await t.test("the moved host returns", { timeout }, (t) => moveBack(t, s1, a1));
  t.match(await reader.follow(s1, "triarch service install"), "is ready");
  for (const id of before.split("\n")) t.match(await containers(), id, "a container has kept running");
  await healthy(s1, 3);
  t.comment("%s", await s1.triarch("doctor", "--cluster"));

  for (const state of ["on", "off"]) await reader.follow(s1, `maintenance "$HOST" ${state}`);
  await healthy(s1, 3);
});
