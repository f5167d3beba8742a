// What `status`, `forecast`, the restore drill, the console and the checks before a loss say about a real pooled volume.
import { existsSync, globSync, statSync } from "node:fs";
import { lstat, mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import t from "tap";
import type { ClusterStatus } from "@triarch/admin";
import type { PersistentVolume } from "@triarch/apimachinery";
import type { DrillReport } from "@triarch/drill";
import { localImage, missingPackages, runCommand, volumePackages } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { go, inspect, launchBrowser, needsChromium, openPage, startConsole } from "../console/browser.ts";
import { TestCluster, top } from "../support/cluster.ts";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";

const [timeout, patienceMs] = [900_000, 120_000];
const lacking = (await missingPackages(volumePackages)).map(({ name }) => name).join(", ");
const skip =
  (await needs(needsContainers(), needsKubectl())) ||
  (lacking !== "" && `not installed: ${lacking}`) ||
  (!existsSync("/dev/loop-control") && "needs loop devices");
const claim = {
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  metadata: { name: "data" },
  spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "64Mi" } } },
};
const container = {
  name: "db",
  image: localImage,
  command: ["sh", "-c", "[ -e /data/rows ] || echo first > /data/rows; exec sleep 9999"],
  volumeMounts: [{ name: "data", mountPath: "/data" }],
};
const pod = {
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name: "db" },
  spec: {
    terminationGracePeriodSeconds: 1,
    containers: [container],
    volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }],
  },
};

const shell = (script: string, ...args: string[]): Promise<string> =>
  runCommand("sh", ["-ec", script, "sh", ...args], { platform });

t.setTimeout(timeout);
t.test("the commands tell the truth about a claim's files", { timeout, skip }, async (t) => {
  const cluster = await TestCluster.create({ runtime: "docker", basePort: 24_600, masters: 1, workers: 1 });
  t.teardown(() => cluster.destroy());
  await cluster.up(["--no-example"]);
  const [backups, keyFile, manifest] = [cluster.file("backups"), cluster.file("key"), cluster.file("db.json")];
  const status = async () => JSON.parse(await cluster.mustTriarch(["status", "-o", "json"])) as ClusterStatus;
  const startPod = async (): Promise<void> => {
    await cluster.mustKubectl(["apply", "-f", manifest]);
    await until("the pod to write", patienceMs, async () => {
      const { stdout } = await cluster.kubectl(["exec", "db", "--", "cat", "/data/rows"]);
      return stdout === "first\n" || undefined;
    });
  };
  const drill = async (...flags: string[]): Promise<DrillReport> => {
    const args = ["drill", "run", "point-in-time-restore", "--key-file", keyFile, "-o", "json", ...flags];
    return JSON.parse((await cluster.triarch(args, { timeoutMs: 300_000 })).stdout) as DrillReport;
  };
  const checkOf = ({ checks }: DrillReport, name: string) => checks.find((check) => check.name === name) ?? checks;
  await writeFile(manifest, JSON.stringify({ apiVersion: "v1", kind: "List", items: [claim, pod] }));
  await startPod();
  const { items } = await cluster.get<{ items: PersistentVolume[] }>("pv");
  const path = items[0]?.spec?.local?.path ?? "";

  await t.test("a claim is restorable only once it is saved", async (t) => {
    t.match(await cluster.mustTriarch(["status"]), /0 of 1 claim .*\n +no saved copy of default.data: .* no bucket/);
    t.match(
      (await cluster.triarch(["forecast"])).stdout,
      /all machines\nClaims whose only copy is there: default.data/,
    );
    t.match((await cluster.triarch(["doctor"])).stdout, /^volume programs +ok[^]*^loop devices +ok[^]*^XFS +ok/m);
    await mkdir(backups);
    await runCommand(process.execPath, [triarchProgram(top), "snapshot", "keygen", keyFile], { platform });
    await cluster.mustTriarch(["snapshot", "schedule", "--continuous", "--directory", backups, "--key-file", keyFile]);
    t.match((await status()).volumes, { restorableCount: 0, unsaved: [{ claim: "default/data", reason: "new" }] });
    await cluster.mustTriarch(["volume", "backup", "default/data"], { timeoutMs: patienceMs });
    const text = await cluster.mustTriarch(["status"]);
    t.match(text, `volumes: the files of 1 of 1 claim are restorable from ${backups}, with the schedule's key`);
    t.strictSame((await status()).problems, []);
    const forecast = (await cluster.triarch(["forecast"])).stdout;
    t.match(forecast, /default.data \(64Mi\) +restorable, without the writes of the last \d min/);
  });

  if (!t.passing()) return;

  await t.test("the drill restores the copy and changes nothing, and fails for a damaged one", async (t) => {
    const digests = () => shell('find "$1/volumes" "$2/" -type f -exec sha256sum {} + | sort', backups, path);
    await until("a snapshot", patienceMs, async () => (await status()).snapshots?.last?.goodAtMs);
    const before = await digests();
    const report = await drill("--scheduled", new Date().toISOString());
    t.match(checkOf(report, "volumes"), { result: "passed", detail: "1 of 1 restored: 1 compared with their points" });
    t.match(checkOf(report, "volume passwords"), { result: "passed" });
    t.equal(report.result, "passed");
    t.equal(await digests(), before);
    const damaged = globSync(join(backups, "volumes/*/*/*/*/{data/*/*,password.age}"));
    const originals = await Promise.all(damaged.map((file) => readFile(file)));
    for (const file of damaged) await writeFile(file, Buffer.alloc(statSync(file).size));
    const failed = await drill();
    for (const [i, file] of damaged.entries()) await writeFile(file, originals[i] ?? "");
    t.match(checkOf(failed, "volumes"), { result: "failed", detail: "the saved copy failed for default/data" });
    t.match(checkOf(failed, "volume passwords"), { result: "failed", detail: "default/data" });
    t.match((await status()).problemDetails, [{ code: "drillFailed", message: "default/data" }]);
  });

  await t.test("the console shows the claim", { skip: needsChromium }, async (t) => {
    await using cleanup = new AsyncDisposableStack();
    const running = await startConsole(["--data-dir", cluster.dataDir, "--key-file", keyFile], cluster.folder);
    cleanup.defer(async () => void (await running.stop()));
    const browser = cleanup.adopt(await launchBrowser(), (launched) => launched.close());
    const { page, seen } = await openPage(browser, running.link);
    await page.getByText("the files of 1 of 1 claim are restorable").waitFor();
    t.same(await inspect(page, "volumes-overview"), []);
    await go(page, "Forecast");
    await page.getByRole("row", { name: /all machines.*default.data.*restorable/ }).waitFor();
    t.same(await inspect(page, "volumes-forecast"), []);
    await go(page, "Backups");
    await page.getByRole("row", { name: /^data default \S+ .*B of [\d.]+ Mi?B( [\d-]+ [\d:]+){2}/ }).waitFor();
    const request = `triarch.dev/restore-files=${JSON.stringify({ id: "test", source: { kind: "upload" } })}`;
    await cluster.mustKubectl(["annotate", "pv", "--all", request]);
    await page.getByRole("row", { name: /restoring: waiting for the files/ }).waitFor();
    t.same([await inspect(page, "volumes-backups"), seen.errors], [[], []]);
    t.match(await cluster.triarch(["upgrade", "--check-rollback"]), { stdout: "a restore of claim default/data" });
    await cluster.mustKubectl(["annotate", "pv", "--all", "triarch.dev/restore-files-"]);
  });

  await t.test("`down` names the command that reaches the files in the pool", async (t) => {
    const { exitCode, stderr } = await cluster.triarch(["down", "--delete-data"]);
    const mount = /`(mount -o loop [^`]+)`/.exec(stderr)?.[1] ?? "false";
    t.strictSame([exitCode, existsSync(join(path, "rows"))], [1, false]);
    t.equal(
      await runCommand("unshare", ["--mount", "sh", "-ec", `${mount}; cat "$0/rows"`, path], { platform }),
      "first\n",
    );
    await cluster.up(["--no-example"]);
    await startPod();
  });

  await t.test("the guide's steps take a volume out of its pool before a roll-back", async (t) => {
    const check = () => cluster.triarch(["upgrade", "--check-rollback"]);
    t.match(await check(), { exitCode: 1, stdout: /default.data are in a pool[^]*Volume backups stop/ });
    await cluster.mustKubectl(["delete", "pod", "db"]);
    const guide = await readFile(join(top, "docs/guides/upgrades.md"), "utf8");
    await shell(`cd "$1"; VOLUME=$2; ${/`(cp -a [^`]+)`/.exec(guide)?.[1]}`, dirname(path), path);
    t.ok((await lstat(path)).isDirectory());
    await startPod();
    await until("the check to pass", patienceMs, async () => (await check()).exitCode === 0 || undefined);
    await cluster.mustTriarch(["volume", "backup", "default/data"], { timeoutMs: patienceMs });
    t.strictSame((await status()).volumes?.withoutPoint, ["default/data"]);
  });
});
