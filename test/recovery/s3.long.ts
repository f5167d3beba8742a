// Against a real SeaweedFS on loopback, with explicit credentials.
import { randomBytes } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { CreateBucketCommand, CreateMultipartUploadCommand } from "@aws-sdk/client-s3";
import t from "tap";
import { openS3Folder } from "@triarch/backup";
import { until } from "../support/until.ts";
import { configMaps, kubectl, scratchCluster } from "./runbook.ts";
import { credentialsText, seaweedClient, startSeaweed, withoutSeaweed } from "./seaweed.ts";

t.setTimeout(400_000);

t.test("S3", { skip: withoutSeaweed, timeout: 300_000 }, async (t) => {
  const cluster = await scratchCluster(t, 24_000);
  using server = await startSeaweed(cluster.file("weed"));
  const { endpoint } = server;
  const [credentialsFile, file, keyFile] = [cluster.file("credentials"), cluster.file("content"), cluster.file("key")];
  await writeFile(credentialsFile, credentialsText);
  const client = seaweedClient(endpoint);
  t.teardown(() => client.destroy());
  await cluster.up();
  await until("the bucket", 120_000, () => client.send(new CreateBucketCommand({ Bucket: "backups" })));
  const location = { url: "s3://backups/prod", endpoint, credentialsFile };
  using folder = await openS3Folder(location);
  const names = async () => (await folder.list({ pageSize: 2 })).map(({ name }) => name);

  const old = [1, 2, 3, 4].map((day) => `triarch-2020010${day}T000000Z-r${day}.db`);
  await writeFile(file, "small");
  for (const name of ["other", ...old]) await folder.upload(name, file);
  t.same(await names(), ["other", ...old], "three pages");

  const large = randomBytes(9 * 1024 * 1024);
  await writeFile(file, large);
  const interrupt = new AbortController();
  using interrupted = await openS3Folder(location, interrupt.signal);
  await t.rejects(
    interrupted.upload("other", file, () => interrupt.abort()),
    /cannot upload/,
  );
  t.equal(await folder.download("other", cluster.file("copy")), 5, "an interrupted upload leaves the old object");
  t.same(await folder.abortUploads(() => true), [], "and no parts");
  await folder.upload("other", file);
  await folder.download("other", cluster.file("copy"));
  t.ok(large.equals(await readFile(cluster.file("copy"))));

  // What a killed leader leaves behind.
  const own = (day: number): string => `triarch-2020010${day}T000000Z-r${day}-${clusterId}-00000000-00000000.db`;
  const { clusterId } = JSON.parse(await cluster.mustTriarch(["status", "-o", "json"])) as { clusterId: string };
  await client.send(new CreateMultipartUploadCommand({ Bucket: "backups", Key: `prod/${own(5)}` }));
  await writeFile(file, "small");
  for (const day of [6, 7]) await folder.upload(own(day), file);
  await kubectl(cluster, "create configmap kept");
  await writeFile(keyFile, randomBytes(32).toString("hex"), { mode: 0o600 });
  const snapshot = (...args: string[]) =>
    cluster.mustTriarch(["snapshot", ...args, "--s3-endpoint", endpoint, "--s3-credentials-file", credentialsFile]);
  await snapshot(
    "schedule",
    "--every",
    "1h",
    "--keep",
    "2",
    "--compress",
    "--key-file",
    keyFile,
    "--s3-url",
    location.url,
  );
  const result = await until(
    "the first run",
    60_000,
    async () => /result +(.*)/.exec(await cluster.mustTriarch(["snapshot", "schedule"]))?.[1],
  );
  t.equal(result, "saved and verified");
  t.match(
    (await names()).filter((name) => !name.startsWith("histories/")),
    ["other", ...old, own(6), own(7), /\.db\.gz\.sealed$/],
    "retention spares what may be another cluster's, and for a day an earlier history",
  );
  t.same(await folder.abortUploads(() => true), []);
  t.match(await snapshot("save", "s3://backups/manual.db"), "manual.db");

  const [newest] = JSON.parse(await snapshot("list", "--s3-url", location.url, "-o", "json")) as { file: string }[];
  await kubectl(cluster, "delete configmap kept");
  await cluster.mustTriarch(["down"]);
  await t.rejects(snapshot("restore", "s3://backups/absent.db"), /cannot download/);
  await snapshot("restore", newest?.file ?? "", "--key-file", keyFile);
  await cluster.up();
  t.same(await configMaps(cluster), ["kept"]);
  t.match(await cluster.mustTriarch(["snapshot", "schedule"]), location.url);
});
