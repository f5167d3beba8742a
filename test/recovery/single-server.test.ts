// Restore in place, bundles, repair and the offline commands, on one real server.
import { copyFile, readdir, readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { must, top } from "../support/cluster.ts";
import { runProgram } from "../support/command.ts";
import { configMaps, exerciseWrites, kubectl, scratchCluster, whileDown } from "./runbook.ts";

t.setTimeout(230_000);
const cluster = await scratchCluster(t, 23_000);
const [DIR, BACKUP, KEY, bundle] = [
  cluster.dataDir,
  cluster.file("s.db.gz"),
  cluster.file("key"),
  cluster.file("b.age"),
];
await cluster.up();
await kubectl(cluster, "create configmap kept --from-literal=a=yes");
await kubectl(cluster, "create secret generic pin --from-literal=pin=first");
await copyFile(cluster.kubeconfig, cluster.file("old"));
const withOldKubeconfig = async (): Promise<number> =>
  (await cluster.kubectl(["--kubeconfig", cluster.file("old"), "get", "ns"])).exitCode;
/** For the subcommands of `snapshot` that take no data directory. */
const offline = async (...args: string[]): Promise<string> =>
  must(args.join(" "), await runProgram(process.execPath, [triarchProgram(top), "snapshot", ...args]));

t.test("save, get and diff", async (t) => {
  await offline("keygen", KEY);
  await cluster.mustTriarch(["snapshot", "save", bundle, "--bundle", "--key-file", KEY]);
  await cluster.mustTriarch(["snapshot", "check", bundle, "--key-file", KEY]);
  await writeFile(BACKUP, "older");
  t.match((await cluster.triarch(["snapshot", "save", BACKUP, "--compress"])).stderr, "replaced the existing");
  t.match((await cluster.triarch(["snapshot", "save", BACKUP, "--bundle"])).stderr, "must be encrypted");
  t.match(await offline("get", BACKUP, "cm", "kept", "-o", "yaml"), 'a: "yes"');
  await kubectl(cluster, "create configmap late");
  await kubectl(cluster, 'patch secret pin -p {"stringData":{"pin":"second"}}');
  const diff = await cluster.mustTriarch(["snapshot", "diff", BACKUP]);
  t.match(diff, "+ configmaps default/late");
  t.match(diff, '~ secrets default/pin\n    .data.pin: "(hidden)" -> "(hidden)"');
});

t.test("get, diff and restore keep every digit of an integer that a double cannot hold", async (t) => {
  const [saved, changed, file] = ["1790000000123456789", "1790000000123456790", cluster.file("int64.db")];
  const big = (command: string) => kubectl(cluster, `-n big ${command}`);
  const setDeadline = (value: string) => big(`patch job a -p {"spec":{"activeDeadlineSeconds":${value}}}`);
  await big("create namespace big");
  await big("create job a --image=a");
  await setDeadline(saved);
  await cluster.mustTriarch(["snapshot", "save", file]);
  for (const output of ["json", "yaml"]) t.match(await offline("get", file, "jobs", "-o", output), saved, output);
  await setDeadline(changed);
  t.match(await cluster.mustTriarch(["snapshot", "diff", file]), `${saved} -> ${changed}`);
  t.match(await cluster.mustTriarch(["snapshot", "diff", file, "-o", "json"]), `"before": ${saved}`);
  await big("delete job a");
  await cluster.mustTriarch(["snapshot", "restore", file, "--namespace", "big"]);
  t.equal(await big("get job a -o jsonpath={.spec.activeDeadlineSeconds}"), saved);
});

t.test("a running server is protected by its lock alone", async (t) => {
  t.match((await cluster.triarch(["recover", "--yes"])).stderr, "has a quorum");
  await rename(join(DIR, "run"), join(DIR, "hidden"));
  const { stderr } = await cluster.triarch(["snapshot", "restore", BACKUP]);
  await rename(join(DIR, "hidden"), join(DIR, "run"));
  t.match(stderr, "is running");
});

t.test("a restore in place keeps the credentials and changes the member id", async (t) => {
  const [before, signingKey] = [await cluster.status(), await cluster.readText("pki/sa.key")];
  await whileDown(cluster, ["snapshot", "restore", BACKUP]);
  t.same(await configMaps(cluster), ["kept"]);
  t.equal(await withOldKubeconfig(), 0);
  t.ok((await cluster.readText("pki/sa.key")) === signingKey);
  t.not((await cluster.status()).members[0]?.id, before.members[0]?.id);
  await exerciseWrites(cluster);
});

t.test("repair rebuilds a store with a damaged WAL and keeps the original", async (t) => {
  await kubectl(cluster, "create configmap later");
  await cluster.mustTriarch(["down"]);
  const segment = join("m1/member/wal", (await readdir(join(DIR, "m1/member/wal")))[0] ?? "");
  const damaged = (await readFile(join(DIR, segment))).fill(0xff, 600, 610);
  await writeFile(join(DIR, segment), damaged);
  t.match((await cluster.triarch(["repair"])).stderr, "not confirmed");
  t.match(await whileDown(cluster, ["repair", "--yes"]), "is damaged at byte");
  t.same(await configMaps(cluster), ["kept", "later"]);
  const kept = (await readdir(DIR)).find((name) => name.startsWith("before-repair")) ?? "";
  t.ok(damaged.equals(await readFile(join(DIR, kept, segment))));
});

t.test("a bundle carries the shape and the credentials; new ones are an option", async (t) => {
  const ca = await cluster.readText("pki/ca.crt");
  await cluster.mustTriarch(["down", "--delete-data"]);
  await cluster.mustTriarch(["snapshot", "restore", bundle, "--key-file", KEY]);
  t.equal(await cluster.readText("pki/ca.crt"), ca);
  await cluster.mustTriarch(["snapshot", "restore", bundle, "--key-file", KEY, "--new-credentials"]);
  await cluster.up();
  t.same(await configMaps(cluster), ["kept"]);
  t.equal(await withOldKubeconfig(), 1);
});
