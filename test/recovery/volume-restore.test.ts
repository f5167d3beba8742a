// Every way to bring back a claim's files, on a local cluster with containers whose backups go to a shared folder.
import { mkdir, readdir, readFile, rm, stat, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { localPathNode, type PersistentVolume, type PersistentVolumeClaim } from "@triarch/apimachinery";
import { hasCommand, localImage } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { TestCluster } from "../support/cluster.ts";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";

const [timeout, patienceMs] = [480_000, 90_000];
const needsPrograms = async (): Promise<string | false> => {
  for (const program of ["restic", "bwrap", "mkfs.xfs"])
    if (!(await hasCommand(program, { platform }))) return `${program} is missing`;
  return false;
};
const manifest = `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: shop}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 0
      containers: [{name: db, image: "${localImage}", command: [sleep, "1000"], volumeMounts: [{name: data, mountPath: /data}]}]
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]`;
const claim = "shop/data-db-0";

/** Runs a script in the volume, once a container has it. */
function inPod(cluster: TestCluster, script: string): Promise<string> {
  return until("the pod", patienceMs, async () => {
    const result = await cluster.kubectl(["-n", "shop", "exec", "db-0", "--", "sh", "-ec", `cd /data; ${script}`]);
    return result.exitCode === 0 ? result.stdout.trim() : undefined;
  });
}

async function volumeOf(cluster: TestCluster, name = "data-db-0") {
  const { spec } = await cluster.get<PersistentVolumeClaim>("-n", "shop", "pvc", name);
  const volume = await cluster.get<PersistentVolume>("pv", spec!.volumeName!);
  return { node: localPathNode(volume)!, path: volume.spec!.local!.path, volume };
}

t.setTimeout(timeout);
const skip = await needs(needsContainers(), needsKubectl(), needsPrograms());
await t.test("the files of a claim", { timeout, skip }, async (t) => {
  const cluster = await TestCluster.create({ runtime: "docker", basePort: 26_600, masters: 1, workers: 2 });
  const copy = await TestCluster.create({ runtime: "docker", basePort: 26_700, masters: 1, workers: 1 });
  t.teardown(() => copy.destroy().finally(() => cluster.destroy()));
  await cluster.up(["--no-example"]);
  const kubectl = (command: string) => cluster.mustKubectl(command.split(" "));
  const volume = (...args: string[]) => cluster.triarch(["volume", ...args]);
  const restore = (...flags: string[]) => cluster.mustTriarch(["volume", "restore", claim, ...flags]);
  const files = (of = cluster) => inPod(of, "for f in $(find . -type f | sort); do echo $f=$(cat $f); done");
  const backups = cluster.file("backups");
  const first = "./rows=one\n./uploads/a=first";
  const second = "./later=x\n./rows=two\n./uploads/a=second";
  let firstTime = "";

  await writeFile(cluster.file("db.yaml"), manifest);
  await kubectl("create namespace shop");
  await kubectl(`apply -f ${cluster.file("db.yaml")}`);
  await inPod(cluster, "mkdir -p uploads; echo one > rows; echo first > uploads/a");

  await t.test("a backup says what became of the point", async (t) => {
    t.match(await volume("backup", claim), {
      exitCode: 1,
      stdout: /point of 20.*pause of \d+ ms; nothing has left the node.*snapshot schedule/,
    });
    await mkdir(backups);
    await cluster.mustTriarch(["snapshot", "schedule", "--every=1h", "--continuous", `--directory=${backups}`]);
    const [outcome] = JSON.parse(await cluster.mustTriarch(["volume", "backup", "--all", "-o", "json"])) as {
      state: string;
      point: { atMs: number };
    }[];
    t.equal(outcome?.state, "saved");
    firstTime = new Date().toISOString();
    await inPod(cluster, "echo two > rows; echo second > uploads/a; echo x > later");
    await cluster.mustTriarch(["volume", "backup", claim]);
    t.match((await volume("list", claim)).stdout, /data-db-0 +w\d .* 1.0 GiB .*ago[^]* point [^]* saved /);
    t.match(await volume("restore", claim, "--to-time", "1d ago"), { exitCode: 1, stderr: /the oldest is the / });
  });

  await t.test("a file, and the whole volume, come back in place and can be undone", async (t) => {
    t.match(await volume("restore", claim, "--to-time", firstTime), { exitCode: 1, stderr: /not confirmed/ });
    t.match(
      await restore("--to-time", firstTime, "--path", "/uploads//a", "--yes"),
      /If the path exists[^]* --undo\n$/,
    );
    t.equal(await files(), "./later=x\n./rows=two\n./uploads/a=first");
    await restore("--undo", "--yes");
    t.equal(await files(), second);
    t.match(await restore("--to-time", firstTime, "--yes"), /from the point of 20/);
    t.equal(await files(), first);
    await restore("--undo", "--yes");
    t.equal(await files(), second);
    t.match(await volume("restore", claim, "--path", "absent", "--yes"), { exitCode: 1, stderr: /absent/ });
    t.equal(await files(), second);
    t.match(await kubectl("-n shop get events --field-selector reason=FilesRestored"), "were restored, and are of 20");
  });

  await t.test("to a new claim, from the point or on another node from the backups", async (t) => {
    const other = (await volumeOf(cluster)).node === "w1" ? "w2" : "w1";
    t.match(await restore("--to-time", firstTime, "--to-claim", "near", "--path", "rows"), "from the point");
    t.match(await restore("--to-claim", "far", "--node", other), "from the saved copy");
    const [near, far] = [await volumeOf(cluster, "near"), await volumeOf(cluster, "far")];
    t.same([near.volume.status?.phase, far.node], ["Bound", other]);
    for (const [name, rows] of [
      ["near", "one\n"],
      ["far", "two\n"],
    ] as const) {
      await cluster.mustTriarch(["volume", "backup", `shop/${name}`]);
      // The claim is gone, so only the backups have its files.
      await kubectl(`-n shop delete pvc ${name}`);
      await cluster.mustTriarch(["volume", "restore", `shop/${name}`, "--to-dir", cluster.file(name)]);
      t.equal(await readFile(cluster.file(`${name}/data/rows`), "utf8"), rows);
    }
    t.match(await volume("list", "shop/far"), { exitCode: 0, stdout: /does not exist[^]* saved / });
    t.match(await volume("restore", claim, "--to-claim", "data-db-0"), { exitCode: 1, stderr: /exists/ });
  });

  await t.test("a deleted claim comes back with its size and access mode, so its manifest still applies", async (t) => {
    const spec = { accessModes: ["ReadWriteOncePod"], resources: { requests: { storage: "300Mi" } } };
    const metadata = { name: "small", namespace: "shop" };
    const container = {
      name: "small",
      image: localImage,
      command: ["sleep", "1000"],
      volumeMounts: [{ name: "data", mountPath: "/data" }],
    };
    const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "small" } }];
    const [claimFile, podFile] = [cluster.file("claim.json"), cluster.file("pod.json")];
    await writeFile(claimFile, JSON.stringify({ apiVersion: "v1", kind: "PersistentVolumeClaim", metadata, spec }));
    const podSpec = { containers: [container], volumes, terminationGracePeriodSeconds: 0 };
    await writeFile(podFile, JSON.stringify({ apiVersion: "v1", kind: "Pod", metadata, spec: podSpec }));
    await kubectl(`apply -f ${claimFile} -f ${podFile}`);
    await kubectl("-n shop wait --for=condition=Ready pod/small");
    await until(
      "the backup",
      patienceMs,
      async () => (await volume("backup", "shop/small")).exitCode === 0 || undefined,
    );
    await kubectl(`delete -f ${podFile} -f ${claimFile}`);
    await cluster.mustTriarch(["volume", "restore", "shop/small", "--to-claim", "small"]);
    t.match((await cluster.get<PersistentVolumeClaim>("-n", "shop", "pvc", "small")).spec, spec);
    await kubectl(`apply -f ${claimFile}`);
    await kubectl(`delete -f ${claimFile}`);
  });

  await t.test("to a private folder, and from one", async (t) => {
    const out = cluster.file("out");
    await restore("--to-time", firstTime, "--to-dir", out);
    t.same([await readdir(out), (await stat(out)).mode & 0o777], [["data"], 0o700]);
    const [, file = ""] = / to (\S+)\.\n$/.exec(await restore("--path", "uploads/a", "--to-dir", out)) ?? [];
    t.equal(await readFile(file, "utf8"), "second\n");
    t.equal(await readFile(join(out, "data/uploads/a"), "utf8"), "first\n", "nothing is overwritten");
    await symlink("./rows", join(out, "data/link"));
    await restore("--from-dir", join(out, "data"), "--yes");
    t.same([await files(), await inPod(cluster, "readlink link")], [first, "./rows"]);
    await restore("--undo", "--yes");
    await restore("--from-dir", join(out, "data/rows"), "--path", "later", "--yes");
    t.equal(await inPod(cluster, "cat later; echo x > later"), "one");
  });

  await t.test("a mistyped command changes nothing, and names the remedy", async (t) => {
    const failure = async (...args: string[]) => {
      const { exitCode, stderr } = await volume(...args);
      return exitCode === 0 ? "it has succeeded" : stderr;
    };
    t.match(await failure("list", "data-db-0"), /no namespace data-db-0\n.*NAMESPACE.CLAIM/);
    t.match(await failure("restore", claim, "--to-claim", "absent/a"), "kubectl create namespace absent");
    t.match(await failure("restore", claim, "--path", "rows", "--path", "later", "--yes"), "takes one file or folder");
    const [empty, file] = [cluster.file("empty"), cluster.file("db.yaml")];
    await mkdir(empty);
    t.match(await failure("restore", claim, "--from-dir", empty, "--yes"), /is empty.*\n.*mounted/);
    t.match(await failure("restore", claim, "--from-dir", file, "--path", "uploads/", "--yes"), "--path uploads/NAME");
    t.equal(await files(), second);
  });

  const snapshot = cluster.file("snapshot");
  await cluster.mustTriarch(["volume", "backup", claim]);
  await cluster.mustTriarch(["snapshot", "save", snapshot]);
  const restoreNamespace = (...flags: string[]) =>
    cluster.triarch(["snapshot", "restore", snapshot, "--namespace", "shop", ...flags]);

  await t.test("a namespace restore keeps the files that survived, and brings back those that are lost", async (t) => {
    t.match(await restoreNamespace(), {
      exitCode: 0,
      stdout: /data-db-0 exists; its files were left as they are now.*volume restore shop.data-db-0 --to-time 20/,
    });
    const { node, path } = await volumeOf(cluster);
    await kubectl("delete namespace shop");
    await until("the volumes' deletion", patienceMs, async () => (await kubectl("get pv -o name")) === "" || undefined);
    await rm(join(path, "..", ".deleted"), { recursive: true });
    t.match((await restoreNamespace("--dry-run")).stdout, /otherwise its files come back from the saved copy of 20/);
    t.match(await restoreNamespace(), { exitCode: 0, stdout: /data-db-0 has its files back; they are of 20/ });
    t.same([await files(), (await volumeOf(cluster)).node], [second, node]);
  });

  await t.test("a test copy gets the files on its own node", async (t) => {
    await inPod(cluster, "echo unsaved > rows");
    const original = await volumeOf(cluster);
    await cluster.mustTriarch(["down"]);
    const shape = ["--masters=1", "--workers=1", "--runtime=docker", "--base-port=26700"];
    t.match(
      await copy.mustTriarch(["snapshot", "restore", backups, "--latest", "--copy", ...shape]),
      /shop.data-db-0 on w\d: saved at 20/,
    );
    await copy.up(["--no-example"]);
    await copy.mustKubectl(["label", "namespace", "shop", "triarch.dev/held-"]);
    t.equal(await files(copy), second);
    const { path } = await volumeOf(copy);
    t.same([path.startsWith(copy.dataDir), original.path.startsWith(copy.dataDir)], [true, false]);
  });
});
