// With node failover on, neither an upgrade nor turning it off stops a pod. The units stay those that the release wrote.
import t from "tap";
import { needsLab } from "@triarch/lab";
import { patienceMs } from "../hosts/test-host.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { GuardedHost } from "./guarded-host.ts";
import { HostLab } from "./host-lab.ts";
import { dataDir } from "./lab-host.ts";
import { awaitCommitments, Writers } from "./writers.ts";

const timeout = 1_800_000;
const skip = await needs(needsLab(), needsKubectl());

t.setTimeout(timeout);
t.test("upgrades from the last release with node failover", { timeout, skip }, async (t) => {
  const lab = await HostLab.of(t);
  const writers = new Writers(lab);
  const shape = { version: "released", prepare: writers.prepare } as const;
  const add = async (name: string, last: number, role: "server" | "agent") =>
    new GuardedHost(await lab.addHost(name, `192.0.2.${last}`, shape), role);
  // With one server, its restart is also an outage of the API, in which guards of both versions release each other.
  const hosts = await Promise.all([add("s1", 11, "server"), add("a1", 21, "agent"), add("a2", 22, "agent")]);
  const [s1, ...agents] = hosts;
  await s1.run("triarch service install server --cluster-init --node-failover 10s --worker");
  const token = await s1.triarch("token", "create", "--role", "agent");
  await Promise.all(agents.map((host) => host.run(`triarch service install agent --join ${s1.url} --token ${token}`)));
  await Promise.all(hosts.map((host) => writers.start(s1, host.name, host)));
  await awaitCommitments(s1, hosts.length);

  const expectFirstWriters = async (when: string): Promise<void> => {
    await Promise.all(hosts.map(({ name }) => writers.awaitWrite(name)));
    for (const { name } of hosts) t.same(await writers.turns(name), [name], `the pod on ${name} runs on ${when}`);
  };
  for (const version of ["current", "next"] as const) {
    const deb = await lab.packages.debOf(version);
    await Promise.all(hosts.map((host) => host.install(deb)));
    const pids = await Promise.all(hosts.map((host) => host.guardPid()));
    t.comment("%s", await s1.triarch("upgrade"));
    await Promise.all(hosts.map((host, i) => host.awaitGuardAfter(pids[i] ?? 0)));
    await awaitCommitments(s1, hosts.length);
    await expectFirstWriters(`in the ${version} version`);
  }
  for (const host of hosts)
    t.match(await host.run(`cat ${dataDir}/logs/supervisor.log`), /keeps running[^]*replacing guard/, "a hand-over");

  await s1.triarch("config", "set", "node-failover", "0");
  for (const host of hosts)
    await until(`the end of ${host.name}'s guard`, patienceMs, async () => (await host.guardPid()) === 0 || undefined);
  await expectFirstWriters("without node failover");
});
