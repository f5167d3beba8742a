// The S3 client against a real SeaweedFS on loopback, with explicit credentials.
import { randomBytes } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { CreateBucketCommand } from "@aws-sdk/client-s3";
import t from "tap";
import { openS3Folder } from "@triarch/backups";
import { systemPlatform as platform } from "@triarch/platform";
import { until } from "../support/until.ts";
import { credentialsText, seaweedClient, startSeaweed, withoutSeaweed } from "./seaweed.ts";

t.setTimeout(400_000);

t.test("S3", { skip: withoutSeaweed, timeout: 300_000 }, async (t) => {
  const scratch = t.testdir({});
  using server = await startSeaweed(join(scratch, "weed"));
  const { endpoint } = server;
  const [credentialsFile, file] = [join(scratch, "credentials"), join(scratch, "content")];
  await writeFile(credentialsFile, credentialsText);
  const client = seaweedClient(endpoint);
  t.teardown(() => client.destroy());
  await until("the bucket", 120_000, () => client.send(new CreateBucketCommand({ Bucket: "backups" })));
  const location = { url: "s3://backups/prod", endpoint, credentialsFile };
  using folder = await openS3Folder(location, { platform });
  const names = async () => (await folder.list({ pageSize: 2 })).map(({ name }) => name);

  const old = [1, 2, 3, 4].map((day) => `triarch-2020010${day}T000000Z-r${day}.db`);
  await writeFile(file, "small");
  for (const name of ["other", ...old]) await folder.upload(name, file);
  t.same(await names(), ["other", ...old], "three pages");

  const large = randomBytes(9 * 1024 * 1024);
  await writeFile(file, large);
  const interrupt = new AbortController();
  using interrupted = await openS3Folder(location, { signal: interrupt.signal, platform });
  await t.rejects(
    interrupted.upload("other", file, () => interrupt.abort()),
    /cannot upload/,
  );
  t.equal(await folder.download("other", join(scratch, "copy")), 5, "an interrupted upload leaves the old object");
  t.same(await folder.abortUploads(() => true), [], "and no parts");
  await folder.upload("other", file);
  await folder.download("other", join(scratch, "copy"));
  t.ok(large.equals(await readFile(join(scratch, "copy"))));
});
