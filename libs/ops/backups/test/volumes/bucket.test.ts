// What volumes cost in a bucket, and a bucket that demands checksums, against a small model of S3.
import { hash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { openS3Folder } from "../../src/index.ts";
import { listBucketAtOnce } from "../../src/storage/archive-folder.ts";
import { BucketObjects } from "../../src/volumes/gateway/bucket-objects.ts";
import { Gateway } from "../../src/volumes/gateway/gateway.ts";
import { copyName } from "../../src/volumes/names.ts";
import { recipientsDigest } from "../../src/volumes/passwords.ts";

const [repository, clusterId] = ["shop/db/pv-1", "c0ffee"];
const keys = { volumeKeys: [{ name: "k", secret: "AAAA" }], recipients: ["age1x"], isPlain: false };
const copy = { snapshot: "a".repeat(64), atMs: 1, receivedAtMs: 2, isPoint: true, sizeBytes: 3 };
const inRepository = ["config", "key-k", "password.age", `recipients-${recipientsDigest(keys)}`, copyName(copy)];
const packs = Array.from({ length: 5_000 }, (_, i) => `data/${i % 250}/${i}`);
const ofRestic = ["keys/k", "index/i", `snapshots/${copy.snapshot}`, ...packs];
const backups = ["changes/triarch-1.seg", "recovery/triarch-1.age", "triarch-1.db"];
const names = [
  ...backups,
  ...[...inRepository, ...ofRestic].map((name) => `volumes/${clusterId}/${repository}/${name}`),
].sort();
/** The number of names in each response. */
let responses: number[] = [];

const server = createServer((request, response) => {
  void buffer(request).then(() => {
    const query = new URL(request.url ?? "", "http://s3").searchParams;
    const [prefix, first] = [query.get("prefix") ?? "", Number(query.get("continuation-token"))];
    const all = names.filter(
      (name) => name.startsWith(prefix) && !(query.has("delimiter") && name.includes("/", prefix.length)),
    );
    const page = request.method === "GET" ? all.slice(first, first + Number(query.get("max-keys") ?? 1_000)) : [];
    responses.push(page.length);
    if (
      request.method === "PUT" &&
      (request.headers["content-md5"] ?? request.headers["x-amz-checksum-sha256"]) === undefined
    )
      return response
        .writeHead(400)
        .end("<Error><Code>InvalidRequest</Code><Message>Content-MD5 is required</Message></Error>");
    const next =
      first + page.length < all.length ? `<NextContinuationToken>${first + page.length}</NextContinuationToken>` : "";
    const folders = prefix.endsWith("/data/") ? `<CommonPrefixes><Prefix>${prefix}0/</Prefix></CommonPrefixes>` : "";
    const contents = page.map((name) => `<Contents><Key>${name}</Key></Contents>`).join("");
    return response.end(`<R>${contents}${folders}${next}</R>`);
  });
});
await once(server.listen(0, "127.0.0.1"), "listening");
t.teardown(() => server.close().closeAllConnections());
t.beforeEach(() => void (responses = []));
const credentialsFile = join(t.testdir(), "credentials");
await writeFile(credentialsFile, "aws_access_key_id = id\naws_secret_access_key = secret\n");
const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
const s3 = { url: "s3://vault", endpoint, region: "here", credentialsFile };

t.test("an audit takes one short request beside any number of volumes' files", async (t) => {
  using folder = await openS3Folder(s3, { platform });
  const first = await listBucketAtOnce(folder);
  const second = await listBucketAtOnce(folder, first?.pageSize);
  t.same(
    second?.files.map(({ name }) => name),
    backups,
  );
  t.same(responses, [1_000, 53]);
});

t.test("an unchanged volume takes seven listings, however many packs it has", async (t) => {
  const gateway = new Gateway(platform, new AbortController().signal);
  const place = { destination: { kind: "bucket", s3 }, clusterId } as const;
  const { found } = await gateway.open({
    own: place,
    sources: [],
    skipsFailures: false,
    repository,
    keys,
    maySeal: true,
  });
  t.same(found?.copies, [copy]);
  t.same(await gateway.commit({ place, repository, commit: { ...copy, currentAtMs: 9 } }), copy);
  t.same(responses, [5, 1, 1, 0, 20, 1, 5]);
});

t.test("a stream gets a checksum once the bucket has demanded one", async (t) => {
  using objects = await BucketObjects.open(platform, s3, clusterId);
  const pack = randomBytes(3 * 2 ** 20);
  const write = () =>
    objects.write("pack", { sha256: hash("sha256", pack), sizeBytes: pack.length, chunks: Readable.from([pack]) });
  await t.rejects(write(), /Content-MD5/);
  await t.resolves(write());
});
