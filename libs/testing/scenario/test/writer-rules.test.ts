import t from "tap";
import { exemptSeconds, overuse, usesMax } from "../src/checks/exemptions.ts";
import type { HostRecord, RoundRecord } from "../src/checks/round-record.ts";
import { needlessStop, secondWriter, type Verdict } from "../src/checks/writer-rules.ts";
import { parseScenarioFile, type Activity } from "../src/index.ts";
import type { Grant, Trouble } from "../src/site/host.ts";

// All times are in seconds. A round begins at 5, and an accident lasts from 10 to 90 unless it says otherwise.
const trouble = (cause: Trouble["cause"], from = 10, until = 90): Trouble => ({
  cause,
  fromMs: 1000 * from,
  untilMs: 1000 * until,
});
const grant = (name: Grant["name"], from: number, until: number, restoredTo = 0): Grant => ({
  name,
  fromMs: 1000 * from,
  untilMs: 1000 * until,
  restoredToMs: 1000 * restoredTo,
});
const ran = (pod: string, from: number, until: number, state: Activity["state"]): Activity => ({
  pod,
  fromMs: 1000 * from,
  untilMs: 1000 * until,
  state,
});
const partition = { kind: "partition" } as const;
const cutOff = trouble(partition);
const killed = trouble({ kind: "killed" });
const hung = trouble({ kind: "hung-runtime" });
const stalled = trouble({ kind: "stalled-disk", path: "/" });
const noApi = trouble({ kind: "filtered-port", port: 6443, direction: "out" });
const noGuards = (from?: number, until?: number) =>
  trouble({ kind: "filtered-port", port: 10_261, direction: "out" }, from, until);

function node(name: string, ...facts: (Activity | Trouble | Grant)[]): HostRecord {
  return {
    name,
    activities: facts.filter((fact) => "pod" in fact),
    troubles: facts.filter((fact) => "cause" in fact),
    grants: facts.filter((fact) => "name" in fact),
    isNode: true,
    isServer: false,
    isPooled: false,
    isExcluded: false,
    hasLeft: false,
    joinedAtMs: 0,
  };
}

function server(name: string, ...facts: (Activity | Trouble | Grant)[]): HostRecord {
  return { ...node(name, ...facts), isServer: true };
}

/** @param text the writer's parameters, and a line with the steps */
function round(text: string, ...hosts: HostRecord[]): RoundRecord {
  const { writers, rounds } = parseScenarioFile(`cluster\nwriter ${text}`);
  const named = new Map(writers.map((writer) => ["writer1", writer]));
  const times = { fromMs: 5_000, leaseMs: 20_000, startMsMax: 1_000, sampleMs: 1_000 };
  return { ...times, steps: rounds.flat(), hosts, writers: named, orderedStops: [] };
}

function outcomeOf({ finding, uses }: Verdict): string {
  return finding === undefined ? uses.map(({ name, host }) => `${name} ${host}`).join() || "allowed" : "found";
}

function rival(text: string, from: number, ...facts: (Trouble | Grant)[]): string {
  const successor = node("b", ran("writer1-b", from, 999, "running"));
  return outcomeOf(secondWriter(round(text, node("a", ran("writer1-a", 2, 50, "killed"), ...facts), successor)));
}

function stop(text: string, state: Activity["state"], at: number, ...facts: (Trouble | Grant)[]): string {
  const host = node("a", ran("writer1-a", 2, at, state), ...facts);
  return outcomeOf(needlessStop(round(text, host, node("b"), node("c", cutOff))));
}

t.test("two machines write at once", async (t) => {
  const hosts = [node("a", ran("writer1-a", 0, 50, "killed")), node("b", ran("writer1-b", 49, 99, "running"))];
  t.equal(secondWriter(round("", ...hosts)).finding, "writer1-b started on b while it ran on a as writer1-a");
  t.equal(rival("owner=statefulset", 50, cutOff), "allowed", "one after the other");
  t.equal(rival("owner=statefulset access=ReadWriteMany", 49), "found", "an identity");
  t.equal(rival("owner=rolling access=ReadWriteOncePod", 49), "found");
  t.equal(rival("owner=rolling access=ReadWriteMany", 49, cutOff), "allowed");
  t.equal(rival("owner=rolling", 49), "shared a", "between healthy nodes");
  t.equal(rival("owner=rolling", 11, cutOff), "shared a", "the node has just responded");
  for (const fact of [cutOff, hung, noApi, killed, stalled])
    t.equal(rival("owner=none hostPath=writable tolerates=always\ndrain", 12, fact), "found", fact.cause.kind);
  for (const owner of ["recreate", "job", "foreign", "none"]) t.equal(rival(`owner=${owner}`, 49), "found", owner);
  const oneNode = node("a", ran("writer1-0", 0, 50, "stopped"), ran("writer1-0", 49, 99, "running"));
  t.equal(outcomeOf(secondWriter(round("", oneNode))), "found", "on one node");
});

t.test("no removal and no restore excuses a second writer", async (t) => {
  t.equal(rival("\nremove", 49, grant("removed", 40, 45)), "found");
  t.equal(rival("\nrestore", 49, grant("restored", 40, 45, 1)), "found");
});

t.test("an exemption ends a minute after its cause", async (t) => {
  const stopAt = (at: number) =>
    outcomeOf(needlessStop(round("", node("a", ran("writer1-a", 2, at, "stopped"), grant("restored", 40, 45, 1)))));
  t.strictSame([stopAt(45 + exemptSeconds), stopAt(46 + exemptSeconds)], ["restored a", "found"]);
});

t.test("a guard that is being stopped kills after 12 s without the API and most nodes", async (t) => {
  const stopping = trouble({ kind: "stopping" });
  t.equal(stop("", "killed", 23, cutOff), "found");
  t.equal(stop("", "killed", 23, cutOff, stopping), "allowed");
  t.equal(stop("", "killed", 15, cutOff, stopping), "found", "too early");
  t.equal(stop("", "killed", 23, noApi, stopping), "found", "it reaches most nodes");
});

t.test("a kill needs a whole lease without the API", async (t) => {
  const { finding } = needlessStop(round("", node("a", ran("writer1-a", 0, 50, "killed"))));
  t.equal(finding, "writer1-a was killed on a, although that had not been isolated for a whole lease");
  t.equal(stop("", "killed", 28, cutOff), "allowed");
  t.equal(stop("", "killed", 11, cutOff), "found", "after one second");
  t.equal(stop("", "killed", 26, cutOff), "found", "more than a renewal and a sample early");
  t.equal(stop("", "killed", 28, trouble(partition, 10, 25)), "found", "the link was back in time");
  t.equal(stop("", "killed", 30, trouble(partition, 10, 19), trouble(partition, 20, 40)), "found", "it was back once");
  t.equal(stop("", "killed", 91, cutOff), "allowed", "a paused machine has just resumed");
  t.equal(stop("", "killed", 95, cutOff), "found", "long after its return");
  t.equal(stop("", "killed", 50, trouble({ kind: "slow-link", roundTripSeconds: 2.5 })), "found");
  t.equal(stop("", "killed", 30, noApi), "found", "it reaches two of three");
  t.equal(stop("", "killed", 30, noApi, noGuards()), "allowed", "it reaches nothing");
  t.equal(stop("", "killed", 30, noApi, noGuards(27)), "found", "its peers had the time to release it");
  t.equal(stop("", "killed", 30, noGuards()), "found", "it reaches the API");
  t.equal(stop("", "stopped", 10, trouble({ kind: "power-cut" })), "allowed");
  t.equal(stop("\nreboot", "killed", 50), "found", "another machine reboots");
  t.equal(stop("\nreboot", "stopped", 11, trouble({ kind: "reboot" })), "allowed");
});

t.test("stalled disks excuse the stop of no pod", async (t) => {
  const find = (text: string, pod: string, state: Activity["state"]) => {
    const hosts = [server("a", ran(pod, 0, 50, state), stalled), server("b", stalled), server("c", stalled)];
    return outcomeOf(needlessStop(round(text, ...hosts)));
  };
  for (const pod of ["writer1-a", "queue-0", "shop-0"])
    for (const state of ["killed", "suspended", "stopped"] as const)
      t.equal(find("\nstalled-disk", pod, state), "found", `${pod} is ${state}`);
  t.equal(find("\nstalled-disk & restore-namespace", "shop-0", "stopped"), "allowed");
  t.equal(find("tolerates=10s\nstalled-disk", "writer1-a", "stopped"), "evicted a", "by its own toleration");
});

t.test("an exemption for a stop covers one host for a time", async (t) => {
  t.equal(stop("", "suspended", 91, killed), "restarted a");
  t.equal(stop("", "stopped", 50, killed), "found");
  t.equal(stop("", "stopped", 50, hung), "found");
  t.equal(stop("tolerates=10s", "stopped", 50, hung), "evicted a");
  t.equal(stop("", "stopped", 30, trouble(partition, 10, 25)), "evicted a");
  t.equal(stop("", "stopped", 30, trouble(partition, 10, 15)), "found", "too short for an eviction");
  const drained = grant("drained", 6, 8);
  t.equal(stop("\ndrain", "stopped", 50), "found", "another node is drained");
  t.equal(stop("\ndrain", "stopped", 8 + exemptSeconds, drained), "drained a");
  t.equal(stop("\ndrain", "stopped", 9 + exemptSeconds, drained), "found");
  t.equal(stop("\ndrain", "stopped", 100, grant("drained", 6, 21), hung), "drained a", "an accident has delayed it");
  t.equal(stop("\ndrain", "killed", 50, drained), "found", "a drain does not excuse the guard");
  t.equal(stop("\nremove", "killed", 50, grant("removed", 40, 45)), "removed a");
});

t.test("the uses of an exemption have a bound", async (t) => {
  const excess = (length: number) => {
    const stops = Array.from({ length }, (_, index) => ran(`writer1-${index}`, 10 + index, 11 + index, "stopped"));
    return overuse(needlessStop(round("\ndrain", node("a", grant("drained", 6, 21), ...stops))).uses);
  };
  t.equal(excess(usesMax), undefined);
  t.equal(excess(usesMax + 1), "writer1 on a has used the exemption drained 4 times");
});

t.test("an ordered move restarts its pod once, through the runtime", async (t) => {
  const outcome = (workload: string, ...stops: Activity[]) =>
    outcomeOf(needlessStop({ ...round("", node("a", ...stops)), orderedStops: [{ workload, atMs: 10_000 }] }));
  const stopped = ran("writer1-a", 2, 20, "stopped");
  t.equal(outcome("writer1", stopped), "allowed");
  t.equal(outcome("writer1", stopped, ran("writer1-b", 25, 30, "stopped")), "found");
  t.equal(outcome("writer1", ran("writer1-a", 2, 8, "stopped")), "found");
  t.equal(outcome("writer1", ran("writer1-a", 2, 20, "killed")), "found");
  t.equal(outcome("writer2", stopped), "found");
});

t.test("the servers of a rebuild are no nodes that an agent reaches", async (t) => {
  const lost = server("old", trouble({ kind: "power-cut" }));
  const find = (step: string, ...others: HostRecord[]) =>
    outcomeOf(
      needlessStop(round(`\n${step}`, node("a", ran("writer1-a", 0, 30, "killed")), lost, server("new"), ...others)),
    );
  for (const step of ["rebuild", "rebuild-at-once"]) {
    t.equal(find(step), "allowed", `${step}: it reaches one of two`);
    t.equal(find(step, node("b")), "found", `${step}: it reaches two of three`);
  }
  t.equal(find("drain"), "found", "any other server counts");
});
