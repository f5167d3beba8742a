// What the supervisor of a local cluster records for `member add`, `remove` and `replace`.
import { existsSync, mkdirSync } from "node:fs";
import t, { type Test } from "tap";
import type { Reconciler } from "@triarch/host";
import { clusterPaths, limits, newClusterSpec, type ClusterSpec } from "@triarch/host-files";
import { systemPlatform } from "@triarch/platform";
import type { LocalMachine } from "../../src/local/local-machine.ts";
import { memberRequests } from "../../src/local/member-requests.ts";

/** Below the ports that other tests draw. */
const basePort = 23_800;

function supervisorOf(t: Test, servers = 3) {
  const paths = clusterPaths(t.testdir({ m2: {} }));
  const effects: string[] = [];
  const machine = {
    spec: newClusterSpec({ masters: servers, workers: 1, runtime: "hollow", basePort }, { platform: systemPlatform }),
    topology: { paths },
    hosts: [{ name: "m2", membership: { kind: "member", id: "2", storeId: "f00d" } }],
    serverLogLevels: new Map(),
    write: async (spec: ClusterSpec) => void (machine.spec = spec),
    writeFiles: async () => undefined,
    record: async (name: string, change: object) => void effects.push(`${name} ${JSON.stringify(change)}`),
  };
  const reconciler = {
    change: (task: () => Promise<unknown>) => task(),
    pass: async () => undefined,
    groups: { stop: async (name: string, group: string) => void effects.push(`stop ${name} ${group}`) },
  } as unknown as Reconciler;
  const requests = memberRequests(systemPlatform, machine as unknown as LocalMachine, () => reconciler);
  return { machine, paths, effects, call: async (name: string, body: object) => requests[name]!(body) };
}

t.test("a new server takes the first free slot, and the others keep their ids", async (t) => {
  const { machine, paths, call } = supervisorOf(t);
  await call("remove-server", { name: "m2" });
  const { storeId, masters: servers } = machine.spec;
  t.ok(existsSync(paths.member("m2")), "the data of a removed server stays");
  await call("add-server", { name: "m4", promote: false });
  t.match(machine.spec, {
    storeId,
    masters: [servers[0], { name: "m4", apiPort: basePort + 2, staysLearner: true }, servers[1]],
  });
  t.type(storeId, "string");
});

t.test("a name that is invalid or taken changes nothing", async (t) => {
  const { machine, paths, call } = supervisorOf(t);
  const before = machine.spec;
  mkdirSync(paths.member("removed"));
  const codes = { "../m": "usage", "scheduler-x": "usage", w1: "alreadyExists", removed: "alreadyExists" };
  for (const [name, code] of Object.entries(codes))
    await t.rejects(call("add-server", { name }), { name: "OperationError", failure: { code } }, name);
  t.equal(machine.spec, before);
});

t.test("the number of servers has a limit", async (t) => {
  await t.rejects(supervisorOf(t, limits.serversMax).call("add-server", { name: "more" }), /at most 7 servers/);
});

t.test("a replacement deletes only the member that the command has seen", async (t) => {
  const { paths, effects, call } = supervisorOf(t);
  await call("replace-server", { name: "m2", memberId: "former", deleteData: true });
  t.same([effects, existsSync(paths.member("m2"))], [[], true]);
  await call("replace-server", { name: "m2", memberId: "2", deleteData: true });
  t.match(effects, ["stop m2 control", "stop m2 apiserver", /"joining","replaces":\{"id":"2"/]);
  t.notOk(existsSync(paths.member("m2")));
});
