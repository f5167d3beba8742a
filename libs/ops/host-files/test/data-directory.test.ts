import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { clusterPaths, hostPorts, limits } from "../src/specs/cluster-spec.ts";
import {
  newClusterSpec,
  writeClusterSpec,
  inspectDataDirectory,
  requireDataDirectory,
  observeStore,
  setStoreAside,
  writeStoreTag,
} from "../src/index.ts";

const agent = { formatVersion: 1, role: "agent", name: "a1", address: "192.0.2.1", clusterId: "c0ffee" };
const hostJson = (fields: object = {}): string => JSON.stringify({ ...agent, settings: {}, servers: [], ...fields });

t.test("each kind of directory is recognised", async (t) => {
  const root = t.testdir({
    mounted: { "lost+found": {}, store: { "lost+found": {} } },
    agent: { "host.json": hostJson() },
    server: { "host.json": hostJson({ role: "server" }) },
    standalone: { member: {}, pki: { "sa.key": "" } },
    member: { member: {} },
    foreign: { "notes.txt": "" },
  });
  const spec = newClusterSpec({ masters: 3, workers: 1, runtime: "hollow", basePort: 6443 }, { platform });
  await writeClusterSpec(clusterPaths(join(root, "local")), spec, { platform });
  const kindOf = async (name: string) => (await inspectDataDirectory(join(root, name), { platform })).kind;
  for (const kind of ["local", "agent", "server", "standalone", "member", "foreign"]) t.equal(await kindOf(kind), kind);
  t.same([await kindOf("absent"), await kindOf("mounted")], ["empty", "empty"]);
  await t.rejects(requireDataDirectory(join(root, "agent"), ["server"], { platform }), {
    name: "OperationError",
    failure: { code: "wrongDirectory" },
    remedy: /triarch agent/,
  });
  await t.rejects(requireDataDirectory(join(root, "absent"), ["server"], { platform }), {
    name: "OperationError",
    failure: { code: "noCluster" },
  });
});

t.test("a directory that this version cannot use is rejected", async (t) => {
  const root = t.testdir({
    later: { "host.json": hostJson({ formatVersion: 2 }) },
    incomplete: { "host.json": hostJson({ servers: undefined }) },
    truncated: { "cluster.json": "{" },
    interrupted: { "host.json": hostJson(), ".restore": { "journal.json": "{}" } },
  });
  for (const name of ["later", "incomplete", "truncated"])
    await t.rejects(
      inspectDataDirectory(join(root, name), { platform }),
      { name: "OperationError", failure: { code: "unknownFormat" } },
      name,
    );
  await t.rejects(inspectDataDirectory(join(root, "interrupted"), { platform }), {
    name: "OperationError",
    failure: { code: "unfinished" },
  });
});

t.test("the largest local cluster uses no port twice", async (t) => {
  const shape = { masters: limits.serversMax, workers: limits.agentsMax, basePort: 6443 };
  const ports = hostPorts(newClusterSpec({ ...shape, runtime: "hollow" }, { platform }));
  t.equal(new Set(ports).size, ports.length);
});

t.test("a store's owner is read back, and a damaged tag is another member's", async (t) => {
  const store = t.testdir({ member: { wal: { "0.wal": "" } } });
  t.match(observeStore(store, { platform }), {
    tag: undefined,
    hasLog: true,
    hasDatabase: false,
    isUnreachable: false,
  });
  await writeStoreTag(store, { owner: "f00d/1", phase: "restored" }, { platform });
  t.same(observeStore(store, { platform }).tag, { owner: "f00d/1", phase: "restored" });
  writeFileSync(join(store, "member/owner.json"), "{");
  t.equal(observeStore(store, { platform }).tag?.owner, "");
  writeFileSync(join(store, "member/owner.json"), '{"formatVersion":2}');
  t.throws(() => observeStore(store, { platform }), { name: "OperationError", failure: { code: "unknownFormat" } });
});

t.test("a store is set aside whole, and one behind a link stays on its disk", async (t) => {
  const root = t.testdir({
    plain: { member: { data: "kept" } },
    disk: { member: { data: "kept" } },
    linked: t.fixture("symlink", "disk"),
    unmounted: t.fixture("symlink", "absent"),
  });
  t.equal(
    readFileSync(join(await setStoreAside(join(root, "plain"), "old", { platform }), "member/data"), "utf8"),
    "kept",
  );
  t.equal(readFileSync(join(await setStoreAside(join(root, "linked"), "old", { platform }), "data"), "utf8"), "kept");
  t.same([existsSync(join(root, "linked")), existsSync(join(root, "disk/member"))], [true, false]);
  t.equal(observeStore(join(root, "unmounted"), { platform }).isUnreachable, true);
  mkdirSync(join(root, "absent"));
  t.equal(observeStore(join(root, "unmounted"), { platform }).isUnreachable, false);
});
