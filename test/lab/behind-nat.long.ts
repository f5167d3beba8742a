// Agents behind NAT and a cluster with the default pod routing: the join and `doctor` name the cause, and the commands
// that they print work, also for agents that have already joined.
import t from "tap";
import { needsLab } from "@triarch/lab";
import { patienceMs } from "../hosts/test-host.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { HostLab } from "./host-lab.ts";
import type { LabHost } from "./lab-host.ts";
import { awaitFetch, startProbePods, startWireGuardGo, urlOf, wireGuardShape } from "./wireguard.ts";

const timeout = 1_800_000;
const skip = await needs(needsLab(), needsKubectl());

function printed(output: string, pattern: RegExp): string {
  const found = pattern.exec(output)?.[1];
  if (found === undefined) throw new Error(`${String(pattern)} is not in: ${output}`);
  return found;
}

t.setTimeout(timeout);
t.test("joins from behind NAT", { timeout, skip }, async (t) => {
  const lab = await HostLab.of(t, {
    network: "sites",
    sites: [
      { name: "open", nat: "none" },
      { name: "home", nat: "home-router" },
      { name: "cloud", nat: "one-to-one" },
    ],
  });
  const addHost = async (name: string, site: string): Promise<LabHost> => {
    const host = await lab.addHost(name, { site }, wireGuardShape);
    await host.run(startWireGuardGo);
    return host;
  };
  const [s1, h1, h2] = [await addHost("s1", "open"), await addHost("h1", "home"), await addHost("h2", "home")];
  const c1 = await addHost("c1", "cloud");
  await s1.run("triarch service install server --cluster-init --worker");
  const token = await s1.triarch("token", "create", "--role", "server");
  const join = (role: string): string[] => ["service", "install", role, "--join", s1.url, "--token", token];

  const refused = await h2.try(...join("agent"));
  t.match(refused, { exitCode: 1, stderr: /the servers see this agent at .*, so it is behind NAT/ });
  t.match(await h2.try(...join("server")), { exitCode: 1, stderr: /behind NAT.*it can only be an agent/s });
  const diagnoses: string[] = [];
  for (const agent of [h1, c1]) {
    const joined = await agent.try(...join("agent"), "--advertise-address", agent.address);
    t.match(joined, { exitCode: 0, stderr: /behind NAT/ }, "a given address is believed, with a warning");
    diagnoses.push((await agent.try("doctor")).stdout);
  }
  const [atHome = "", inCloud = ""] = diagnoses;
  const uids = (): Promise<string> => s1.kubectl("get", "node", "h1", "c1", "-o", "jsonpath={.items[*].metadata.uid}");
  const uidsBefore = await uids();

  await s1.run(printed(refused.stderr, /first run `(.*?)` on a server/));
  await h1.run(printed(atHome, /home router, run `(.*?)` on it/));
  await c1.run(printed(inCloud, /NAT forwards .*? run `(.*?)` on it/));
  await h2.triarch(...join("agent"), printed(refused.stderr, /home router, join it with ([-a-z]+)/));

  const agents = ["h1", "h2", "c1"];
  const pods = await startProbePods(s1, ["s1", ...agents]);
  for (const agent of agents) {
    t.ok(await awaitFetch(s1, "s1", urlOf(pods.get(agent)?.[0] ?? "")), `pod traffic to ${agent}`);
    t.equal(await until("logs", patienceMs, () => s1.kubectl("logs", agent)), "started", `logs from ${agent}`);
  }
  t.equal(await uids(), uidsBefore, "the agents that had joined keep their Nodes");
  for (const agent of [h1, h2, c1]) t.notMatch((await agent.try("doctor")).stdout, /behind NAT/);
  t.ok(await until("no problem", patienceMs, async () => (await s1.status()).problems.length === 0 || undefined));
});
