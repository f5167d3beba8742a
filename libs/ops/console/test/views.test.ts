// What the console says about a cluster.
import { execFileSync } from "node:child_process";
import t from "tap";
import { seededRng } from "@triarch/base";
import { commandLine, diffCommand } from "@triarch/console-model";
import { timelineOf } from "../src/actions/timeline.ts";
import type { ClusterFacts, ServerFacts } from "../src/cluster/facts.ts";
import { increase, parseHistogram, quantileMs, sum, totalOf } from "../src/cluster/latency-histogram.ts";
import { hostsOf } from "../src/topics/hosts.ts";
import { overviewOf } from "../src/topics/overview.ts";
import { byName, pageOf } from "../src/topics/paging.ts";
import { podSource } from "../src/topics/workload-rows.ts";

const servers = (...roles: ServerFacts["role"][]) => roles.map((role, i) => ({ name: `s${i + 1}`, address: "", role }));
const healthy: ClusterFacts = {
  access: "server",
  isAvailable: true,
  failuresTolerated: 1,
  servers: servers("leader", "follower", "follower"),
  hosts: [],
  nodes: [],
  object: undefined,
  components: [{ name: "kube-scheduler", server: "s2" }],
  virtualIpHolders: ["s2"],
  problems: [],
  backups: undefined,
  apiUrls: [],
};
const problem = (code: string) => ({ code, message: code });
const overview = (change: Partial<ClusterFacts>) => overviewOf({ ...healthy, ...change }, ["--data-dir", "/d"]);

t.test("the headline says how much more may fail", async (t) => {
  t.match(overview({}), { tone: "good", headline: "is healthy and tolerates 1 more server failure." });
  t.same(overview({}).servers[1]?.holds, ["scheduler", "virtual IP"]);
  t.match(overview({ failuresTolerated: 0, problems: [problem("member")] }), {
    tone: "warning",
    headline: "is serving with 1 problem and tolerates no further server failure.",
  });
  t.equal(overview({ failuresTolerated: undefined }).headline, "The cluster is serving.");
  t.match(overview({ problems: Array.from({ length: 25 }, () => problem("nodeNotReady")) }), { problemsOmitted: 5 });
});

t.test("an outage has a cause and a command, and `recover` is offered only without a quorum", async (t) => {
  const outage = (change: Partial<ClusterFacts>) => {
    const { headline, nextSteps } = overview({ isAvailable: false, ...change });
    return [headline, ...nextSteps.map(({ when, command }) => `${when}: ${command}`)].join("\n");
  };
  const lost = servers("no leader", "unreachable", "unreachable", "learner");
  t.match(
    outage({ servers: lost }),
    /1 of 3 servers.*\nOn s2, s3.*systemctl restart.*\n.*on s1: triarch recover --data-dir \/d$/,
  );
  t.match(
    outage({ servers: lost, access: "remote" }),
    /triarch recover$/,
    "it runs on a server, without the kubeconfig",
  );
  const others = [
    [{ servers: servers("no leader", "no leader", "unreachable") }, /has no leader/],
    [{ problems: [problem("split")] }, /is split/],
    [{ servers: lost, access: "local", problems: [problem("notRunning")] }, /not running.\nStart it: triarch up/],
    [{ servers: servers("not ready", "unreachable"), access: "api" }, /quorum may be lost/],
  ] as const;
  for (const [change, expected] of others) {
    t.match(outage(change), expected);
    t.notMatch(outage(change), "recover");
  }
});

t.test("the hosts view has silent servers, and the progress of operations", async (t) => {
  const host = { name: "s1", role: "server", address: "", state: "Ready", version: "0.4.0" } as const;
  const progress = {
    upgrade: { id: "1", version: "0.4.0", phase: "Progressing", message: "restarting a1", turn: "a1" },
    rotation: { id: "2", keys: ["ca"], phase: "issue", waitingFor: [{ kind: "agent", name: "a1" }], turn: undefined },
  };
  const health = { voters: 3, readyVoters: 1, failuresTolerated: 0, leader: "s1", incarnation: 1 };
  const status = { ...health, operations: { storeId: "", progress } };
  const spec = { settings: { "oidc-issuer-url": "https://ada:secret@example.com" } };
  const object = { apiVersion: "", kind: "Cluster", metadata: { name: "default" }, spec, status } as const;
  const agent = { ...host, name: "a1", role: "agent", version: "0.3.0", installedVersion: "0.4.0" } as const;
  const view = hostsOf(
    { ...healthy, servers: servers("leader", "unreachable", "unreachable"), hosts: [agent, host], object },
    { search: "", page: 0 },
  );
  t.same(
    view.hosts.rows.map(({ name, state }) => `${name} ${state}`),
    ["s1 Ready", "s2 Unreachable", "s3 Unreachable", "a1 Ready"],
  );
  t.match(view.operations, [
    { title: "Upgrade to 0.4.0", progress: { done: 1, total: 2 } },
    { title: "Rotation of ca", message: "waiting for agent a1", progress: { done: 2, total: 4 } },
  ]);
  t.notMatch(JSON.stringify(view), "secret");
});

t.test("a pod's row has its status, and nothing of its spec", async (t) => {
  const spec = { containers: [{ name: "c", env: [{ name: "PASSWORD", value: "swordfish" }] }] };
  const waiting = (reason: string) => ({ containerStatuses: [{ state: { waiting: { reason } } }] });
  const row = (status: object) => podSource.rowOf({ metadata: { annotations: { a: "swordfish" } }, spec, status });
  t.match(row(waiting("CrashLoopBackOff")), { status: "CrashLoopBackOff", tone: "bad" });
  t.match(row(waiting("ContainerCreating")), { status: "ContainerCreating", tone: "warning" });
  t.match(row({ conditions: [{ type: "PodScheduled", reason: "Unschedulable" }] }), { status: "Unschedulable" });
  t.notMatch(JSON.stringify(row({})), "swordfish");
});

t.test("a pod's row says why it fails, also in an init container", async (t) => {
  const spec = { initContainers: [{ name: "migrate" }], containers: [{ name: "web" }] };
  const state = { waiting: { reason: "CrashLoopBackOff", message: "back-off 10s" } };
  const lastState = { terminated: { exitCode: 3, reason: "Error" } };
  const row = (status: object) => podSource.rowOf({ spec, status });
  t.match(row({ initContainerStatuses: [{ name: "migrate", restartCount: 2, state, lastState }] }).containers, [
    {
      name: "migrate",
      isInit: true,
      tone: "bad",
      message: "back-off 10s; the last run ended with exit code 3 (Error)",
    },
    { name: "web", isInit: false, state: "Waiting" },
  ]);
  const conditions = [{ type: "PodScheduled", status: "False", message: "0/2 nodes are available" }];
  t.equal(row({ conditions }).message, "0/2 nodes are available");
});

t.test("pages are sorted, searched and never past the end", async (t) => {
  const rows = Array.from({ length: 120 }, (_, i) => ({ name: `w${120 - i}` }));
  const page = (search: string, number: number) =>
    pageOf(rows, { search, page: number }, { text: ({ name }) => name, order: byName });
  t.match(page("", 0), { total: 120, pages: 3, rows: [{ name: "w1" }, { name: "w2" }] });
  t.match(page("", 9), { page: 2, rows: [{ name: "w101" }] });
  t.same(page(" W1  20", 2).rows, [{ name: "w120" }]);
  t.same(page(".*", 0), { rows: [], total: 0, page: 0, pages: 1 });
});

t.test("latencies come from the increase of the buckets, without watches", async (t) => {
  const scrape = (verb: string, ...counts: number[]) =>
    ["0.01", "0.1", "+Inf"]
      .map((le, i) => `apiserver_request_duration_seconds_bucket{verb="${verb}",le="${le}"} ${counts[i]}\n`)
      .join("");
  const before = parseHistogram(scrape("GET", 100, 100, 100));
  const requests = increase(
    before,
    parseHistogram(scrape("GET", 140, 150, 150) + scrape("PUT", 10, 48, 50) + scrape("WATCH", 0, 0, 9)),
  );
  t.same(
    [totalOf(requests), quantileMs(requests, 0.25), quantileMs(requests, 0.5), quantileMs(requests, 0.99)],
    [100, 5, 10, 100],
  );
  t.equal(
    totalOf(sum([requests, increase(before, parseHistogram(scrape("GET", 7, 7, 7)))])),
    107,
    "a restart counts from zero",
  );
  t.equal(quantileMs(increase(before, before), 0.5), null);
});

t.test("a fault in effect reaches to the end of the timeline", async (t) => {
  const evidence = {
    cluster: { id: "", members: ["m1"] },
    startedAtMs: 0,
    endedAtMs: 0,
    errors: [],
    faults: [],
    activeFaults: [{ target: "m1", kind: "kill", atMs: 3_000 }],
    roles: [
      { member: "m1", role: "leader", atMs: 10 } as const,
      { member: "m1", role: "unreachable", atMs: 3_100 } as const,
    ],
    writes: [{ id: 0, startMs: 1_000, endMs: 1_005, outcome: "ok" } as const],
  };
  t.same(timelineOf(evidence, 4_000).lanes, [
    {
      name: "m1",
      roles: [
        { label: "leader", fromMs: 0, untilMs: 2_100 },
        { label: "unreachable", fromMs: 2_100, untilMs: 3_000 },
      ],
      faults: [{ label: "kill", fromMs: 2_000, untilMs: 3_000 }],
    },
  ]);
});

t.test("a shell reads each word of a command back unchanged", async (t) => {
  const rng = seededRng(1);
  const alphabet = [..."a-/ '\"\\$`;&|<>*?!#~(){}\né"];
  const words = Array.from({ length: 300 }, () =>
    Array.from({ length: rng.int(6) }, () => alphabet[rng.int(alphabet.length)]).join(""),
  );
  const printed = execFileSync("sh", ["-c", commandLine("printf", "%s\\0", words)], { encoding: "utf8" });
  t.same(printed.split("\0").slice(0, -1), words);
  const context = { triarchFlags: [], kubectlFlags: [], sourceFlags: [], backups: { location: "/b" } };
  t.equal(
    diffCommand(context, {
      from: { kind: "time", instant: "1970-01-01T00:00:00.000Z" },
      to: { kind: "revision", revision: 7 },
      namespace: "",
    }),
    "triarch snapshot diff /b --from-time 1970-01-01T00:00:00.000Z --to-revision 7",
  );
});
