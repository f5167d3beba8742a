// Rows that cannot be decoded, in a running cluster.
import t from "tap";
import { resources } from "@triarch/api";
import { must } from "../support/cluster.ts";
import { until } from "../support/until.ts";
import { exerciseWrites, kubectl, scratchCluster } from "./runbook.ts";

t.setTimeout(400_000);
const cluster = await scratchCluster(t, 23_200);
const BACKUP = cluster.file("s.db");
await cluster.up();

t.test("an undecodable row of any resource stops no server, and can be found and deleted", async (t) => {
  const stored = resources.filter(({ verbs }) => verbs.includes("watch"));
  const keys = new Set([
    ...stored.map(({ storagePrefix, namespaced }) => `${storagePrefix}/${namespaced ? "kube-system/" : ""}broken`),
    ...["prioritylevelconfigurations/exempt", "namespaces/kube-public", "clusterroles/admin"].map(
      (key) => `/registry/${key}`,
    ),
  ]);
  const restarts = async () => (await cluster.status()).processes.find(({ name }) => name === "m1")?.restarts;
  for (const key of keys) must("put", await cluster.etcdctl(["put", key, "garbage"]));
  // The next start has to create this object while the admission configuration is unreadable.
  must("del", await cluster.etcdctl(["del", "/registry/priorityclasses/system-node-critical"]));
  t.equal(await restarts(), 0);
  await cluster.kill("m1");
  await until("the restarted server", 60_000, () => kubectl(cluster, "get --raw /readyz"));
  t.match(await kubectl(cluster, "get --raw /apis"), "APIGroupList");
  const { stdout } = await cluster.triarch(["snapshot", "check", "-o", "json"]);
  t.same(
    (JSON.parse(stdout) as { unreadable: { key: string }[] }).unreadable.map(({ key }) => key).sort(),
    [...keys].sort(),
  );
  await cluster.mustTriarch(["snapshot", "save", BACKUP]);
  for (const key of keys) must("del", await cluster.etcdctl(["del", key]));
  await exerciseWrites(cluster);
  t.equal(await restarts(), 1);

  await cluster.mustTriarch(["down"]);
  t.match(
    (await cluster.triarch(["snapshot", "restore", BACKUP])).stderr,
    `${keys.size} of the snapshot's rows cannot be served`,
  );
  await cluster.mustTriarch(["snapshot", "restore", BACKUP, "--drop-unreadable"]);
  await cluster.up();
  t.match(await cluster.mustTriarch(["snapshot", "check"]), " 0 unreadable");
  await exerciseWrites(cluster);
});
