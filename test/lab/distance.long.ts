// Three servers at three distant sites that lose packets: nothing fails over for QUIET_MINUTES (60), and then the drill does.
import { setTimeout as delay } from "node:timers/promises";
import t, { type Test } from "tap";
import type { ClusterStatus } from "@triarch/admin";
import { assertDefined } from "@triarch/base";
import type { DrillReport } from "@triarch/drill";
import { needsLab, type Disk } from "@triarch/lab";
import { patienceMs } from "../hosts/test-host.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { OpenConnections } from "./distance-workload.ts";
import { HostLab } from "./host-lab.ts";
import { dataDir, type LabHost } from "./lab-host.ts";
import { threeSites, type siteNames } from "./three-sites.ts";
import { startWireGuardGo, wireGuardShape } from "./wireguard.ts";
import { awaitCommitments, Writers } from "./writers.ts";

const quietMs = 60_000 * Number(process.env["QUIET_MINUTES"] ?? 60);
const timeout = quietMs + 1_500_000;
const lookIntervalMs = 60_000;
/** What components log when they give up on a leader, a peer, an API server or a node. */
const alarms = "leader changed|peer not connected|server is (unhealthy|lost)|avoiding|lost leadership";

function writerOn({ name }: LabHost): string {
  return `db-${name}`;
}

async function statusOf(host: LabHost): Promise<ClusterStatus> {
  return JSON.parse((await host.try("status", "-o", "json")).stdout) as ClusterStatus;
}

function awaitHealth(host: LabHost): Promise<ClusterStatus> {
  return until("a healthy cluster", patienceMs, async () => {
    const status = await statusOf(host);
    if (status.problems.length > 0) throw new Error(status.problems.join("\n"));
    return status.roundTrips.length === threeSites.links.length ? status : undefined;
  });
}

/** What an election, a restart or a node that was not ready would change. */
async function lastingState(hosts: readonly LabHost[]): Promise<unknown> {
  const transitions = "jsonpath={.items[*].status.conditions[?(@.type=='Ready')].lastTransitionTime}";
  const ofHost = async (host: LabHost) => {
    const { members, components, processes } = await awaitHealth(host);
    return {
      members: members.map(({ name, role, term }) => ({ name, role, term })),
      holders: components.map(({ holder }) => holder),
      processes,
      readySince: await host.kubectl("get", "nodes,pods", "-o", transitions),
    };
  };
  return Promise.all(hosts.map(ofHost));
}

async function alarmsSince(hosts: readonly LabHost[], since: Date): Promise<string[]> {
  const script = `cd ${dataDir}/logs; grep -rE '${alarms}' . || [ $? = 1 ]`;
  const ofHost = async (host: LabHost): Promise<string[]> =>
    (await host.run(script))
      .split("\n")
      .filter((line) => line !== "" && !(new Date(/"time":"(.*?)"/.exec(line)?.[1] ?? "") < since))
      .map((line) => `${host.name}: ${line}`);
  return (await Promise.all(hosts.map(ofHost))).flat();
}

async function showsRoundTrips(t: Test, host: LabHost): Promise<void> {
  const { roundTrips, warnings = [] } = await awaitHealth(host);
  for (const [i, { between, roundTripMs }] of threeSites.links.entries()) {
    const { ms, ...shown } = assertDefined(roundTrips[i], "each link is shown");
    t.strictSame(shown, { between });
    t.ok(ms >= 0.9 * roundTripMs, `${between.join(" to ")} takes ${ms} ms`);
  }
  t.notMatch(warnings.join("\n"), "timing");
  const text = await host.triarch("status");
  t.match(text, /^round trips: a to b \d+ ms, a to c \d+ ms, b to c \d+ ms$/m);
  t.match(text, /^forecast: if any one machine is lost/m);
}

async function staysQuiet(t: Test, hosts: readonly [LabHost, ...LabHost[]], writers: Writers): Promise<void> {
  const connections = await OpenConnections.start(hosts);
  const turns = () => Promise.all(hosts.map((host) => writers.turns(writerOn(host))));
  const before = { state: await lastingState(hosts), turns: await turns(), at: new Date() };
  const linesBefore = await connections.lines();
  t.equal(Object.keys(linesBefore).length, hosts.length ** 2);
  for (let look = 1; Date.now() - before.at.getTime() < quietMs; look++) {
    await delay(lookIntervalMs);
    const { problems } = await statusOf(assertDefined(hosts[look % hosts.length], "a host has its turn"));
    t.comment(`${new Date().toISOString()}: ${(await alarmsSince(hosts, before.at)).length} alarms`, ...problems);
  }
  t.strictSame(await alarmsSince(hosts, before.at), [], "no election, lost peer or server, or avoided node");
  t.strictSame(await lastingState(hosts), before.state, "the same terms, leaders and processes, and all stayed ready");
  const lines = await connections.lines();
  for (const [name, countBefore] of Object.entries(linesBefore))
    t.ok((lines[name] ?? 0) - countBefore > quietMs / 2_000, `${name} is open, after ${lines[name]} lines`);
  t.strictSame(await connections.endedWatches(), [], "no watch has ended");
  await Promise.all(hosts.map((host) => writers.awaitWrite(writerOn(host))));
  t.strictSame(await turns(), before.turns, "no guarded pod was stopped");
}

/** The drill unplugs the leader. Without `a`, the quorum needs the longest link. */
async function survivesDrill(t: Test, { lost, survivor }: Record<"lost" | "survivor", LabHost>): Promise<void> {
  const { members } = await awaitHealth(survivor);
  if (members.find(({ role }) => role === "leader")?.name !== lost.name)
    await survivor.triarch("move-leader", lost.name);
  t.match((await survivor.try("forecast")).stdout, new RegExp(`StatefulSet/${writerOn(lost)} +down for up to`));
  const { stdout, stderr } = await survivor.try("drill", "run", "machine-loss", "--yes", "-o", "json");
  t.not(stdout, "", `the drill reports ${stderr}`);
  const report = JSON.parse(stdout) as DrillReport;
  for (const { name, result, detail } of report.checks) t.not(result, "failed", `${name}: ${result}: ${detail}`);
  t.ok(report.checks.some(({ name, result }) => name.includes("forecast") && result === "passed"));
  t.ok(report.passed);
  const { longestGapMs, serviceFailoverMs, deploymentFailoverMs, statefulSetFailoverMs } = report;
  t.comment(JSON.stringify({ longestGapMs, serviceFailoverMs, deploymentFailoverMs, statefulSetFailoverMs }));
}

t.setTimeout(timeout);
t.test("three distant sites", { timeout, skip: await needs(needsLab(), needsKubectl()) }, async (t) => {
  const lab = await HostLab.of(t, threeSites);
  const writers = new Writers(lab);
  const prepare = async (disk: Disk): Promise<void> => {
    await wireGuardShape.prepare?.(disk);
    await writers.prepare(disk);
  };
  const add = (site: (typeof siteNames)[number]) => lab.addHost(site, { site }, { ...wireGuardShape, prepare });
  const hosts = await Promise.all([add("a"), add("b"), add("c")]);
  const [a, b, c] = hosts;
  await Promise.all(hosts.map((host) => host.run(startWireGuardGo)));
  const install = "triarch service install server --worker --allow-faults";
  await a.run(`${install} --cluster-init --node-failover 10s --pod-routing wireguard`);
  const token = await a.triarch("token", "create", "--role", "server");
  for (const host of [b, c]) await host.run(`${install} --join ${a.url} --token ${token}`);
  await Promise.all(hosts.map((host) => writers.start(a, writerOn(host), host)));
  await awaitCommitments(a, hosts.length);

  await t.test("status shows the round trips", { timeout }, (t) => showsRoundTrips(t, c));
  await t.test("nothing fails over without an accident", { timeout }, (t) => staysQuiet(t, hosts, writers));
  await t.test("the forecast and the drill machine-loss hold", { timeout }, (t) =>
    survivesDrill(t, { lost: a, survivor: b }),
  );
});
