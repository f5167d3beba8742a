import t from "tap";
import { needlessStop, secondWriter, type HostRecord, type RoundRecord } from "../src/checks/writer-rules.ts";
import { parseScenarioFile, type Activity } from "../src/index.ts";
import type { Trouble } from "../src/site/host.ts";

type Cause = Trouble["cause"];
const cutOff = { kind: "partition" } as const;
const hung = { kind: "hung-runtime" } as const;
const noApi = { kind: "filtered-port", port: 6443, direction: "out" } as const;

function node(name: string, activities: Activity[], ...causes: Cause[]): HostRecord {
  const troubles = causes.map((cause) => ({ cause, fromMs: 10, untilMs: 90 }));
  return { name, activities, troubles, isNode: true, isServer: false, isPooled: false, isExcluded: false };
}

/** @param text the writer's parameters, and a line with the steps */
function round(text: string, ...hosts: HostRecord[]): RoundRecord {
  const { writers, rounds } = parseScenarioFile(`cluster\nwriter ${text}`);
  const named = new Map(writers.map((writer) => ["writer1", writer]));
  return { fromMs: 5, steps: rounds.flat(), hosts, writers: named, isOn: true, startMsMax: 1 };
}

const first = (state: Activity["state"]): Activity[] => [{ pod: "writer1-a", fromMs: 0, untilMs: 50, state }];

t.test("two machines write at once", async (t) => {
  const find = (text: string, fromMs: number, ...causes: Cause[]) => {
    const successor = node("b", [{ pod: "writer1-b", fromMs, untilMs: 99, state: "running" }]);
    return secondWriter(round(text, node("a", first("killed"), ...causes), successor));
  };
  t.equal(find("owner=statefulset", 49), "writer1-b started on b while it ran on a as writer1-a");
  t.notOk(find("owner=statefulset", 50, cutOff), "one after the other");
  t.ok(find("owner=statefulset access=ReadWriteMany", 49), "an identity");
  t.ok(find("owner=rolling access=ReadWriteOncePod", 49));
  t.notOk(find("owner=rolling access=ReadWriteMany", 49, cutOff));
  t.notOk(find("owner=rolling", 49), "between healthy nodes");
  t.notOk(find("owner=rolling", 11, cutOff), "the node has just responded");
  for (const cause of [cutOff, hung, noApi, { kind: "killed" } as const])
    t.ok(find("owner=none hostPath=writable tolerates=always\ndrain", 12, cause), cause.kind);
});

t.test("a pod is stopped for nothing", async (t) => {
  const find = (text: string, state: Activity["state"], ...causes: Cause[]) =>
    needlessStop(round(text, node("a", first(state), ...causes), node("b", []), node("c", [], cutOff)));
  t.equal(find("", "killed"), "writer1-a was killed on a, although that reached most nodes");
  t.notOk(find("", "killed", cutOff));
  t.ok(find("", "killed", { kind: "slow-link", roundTripSeconds: 2.5 }));
  t.ok(find("", "killed", noApi), "it reaches two of three");
  t.notOk(find("", "killed", noApi, { ...noApi, port: 10_261 }), "it reaches nothing");
  t.notOk(find("", "suspended", { kind: "killed" }));
  t.ok(find("", "stopped", { kind: "killed" }));
  t.notOk(find("\ndrain", "stopped"));
  t.ok(find("\ndrain", "killed"), "a drain does not excuse the guard");
  t.ok(find("", "stopped", hung));
  t.notOk(find("tolerates=10s", "stopped", hung));
});

t.test("the servers of a rebuild are no nodes that an agent reaches", async (t) => {
  const server = (name: string, ...causes: Cause[]) => ({ ...node(name, [], ...causes), isServer: true });
  const lost = server("old", { kind: "power-cut" });
  const find = (step: string, ...others: HostRecord[]) =>
    needlessStop(round(`\n${step}`, node("a", first("killed")), lost, server("new"), ...others));
  for (const step of ["rebuild", "rebuild-at-once"]) {
    t.notOk(find(step), `${step}: it reaches one of two`);
    t.ok(find(step, node("b", [])), `${step}: it reaches two of three`);
  }
  t.ok(find("drain"), "any other server counts");
});
