import { execFileSync } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { buffer } from "node:stream/consumers";
import t from "tap";
import type { NodeRuntime } from "@triarch/cri";
import { systemPlatform } from "@triarch/platform";
import { FakeClock } from "@triarch/test-support";
import { ImageFolder } from "../src/images/image-folder.ts";
import { ImageList } from "../src/images/image-list.ts";
import { NodeImages } from "../src/images/node-images.ts";
import { withRemedy } from "../src/images/pull-remedy.ts";
import { PulledImages } from "../src/images/pulled-images.ts";

const ignore = (): void => undefined;

t.test("an archive is imported once, when it is whole, and its images are kept", async (t) => {
  const path = t.testdir({ "manifest.json": '[{"RepoTags":["app:1"]}]' });
  const archive = execFileSync("tar", ["-cz", "-C", path, "manifest.json"]);
  const clock = new FakeClock();
  const ids = new Map([["other:1", "other"]]);
  let loads = 0;
  const runtime = {
    imageId: async (name) => ids.get(name),
    removeImage: async (name) => ids.delete(name),
  } as NodeRuntime;
  const store = {
    archiveFormat: "docker" as const,
    list: async () => [],
    missingLayers: async () => [],
    sandboxImage: async () => undefined,
    async load(chunks: AsyncIterable<Uint8Array>) {
      await buffer(chunks);
      loads += 1;
      ids.set("app:1", "app");
    },
  };
  const { signal } = new AbortController();
  const options = {
    folder: path,
    recordFile: `${path}/imported-images.json`,
    runtime,
    store,
    architecture: "amd64",
    imported: ignore,
    signal,
  };
  let folder = new ImageFolder({ ...systemPlatform, clock }, options);
  const scan = async () => {
    await folder.scan(["app.tgz", ".app.tgz.x1", "next.tar.part"]);
    return { loads, problems: folder.problems.length };
  };
  await writeFile(`${path}/app.tgz`, archive.subarray(0, 50));
  t.same(await scan(), { loads: 0, problems: 0 }, "a new file may still grow");
  t.same(await scan(), { loads: 0, problems: 1 }, "one that stays partial is reported");
  await writeFile(`${path}/app.tgz`, archive);
  t.same(await scan(), { loads: 0, problems: 0 });
  t.same(await scan(), { loads: 1, problems: 0 });
  folder = new ImageFolder({ ...systemPlatform, clock }, options);
  await folder.loadRecord();
  await scan();
  t.same(await scan(), { loads: 1, problems: 0 }, "a restart does not repeat it");
  ids.delete("app:1");
  clock.advance(300_000);
  t.same(await scan(), { loads: 2, problems: 0 }, "a removed image comes back");
  await folder.scan(["images.txt"]);
  t.match(folder.problems, [/images.txt is not imported/]);

  const logger = { info: ignore, warn: ignore };
  const node = new NodeImages(systemPlatform, {
    runtime,
    store,
    logger,
    architecture: "amd64",
    dataDir: path,
    imagesDir: path,
    changed: ignore,
  });
  t.teardown(() => node.close());
  await node.open();
  const pulled = new PulledImages(systemPlatform, runtime, `${path}/pulled.json`, node);
  for (const [name, id] of ids) await pulled.pulled(name, id, undefined);
  t.same(await pulled.collect(new Set(), async () => true), ["other:1"], "also if the kubelet has pulled it before");
});

t.test("the Node's list is bounded, stable and rarely read", async (t) => {
  const clock = new FakeClock();
  const stored = Array.from({ length: 60 }, (_, index) => ({
    id: `${index}`,
    names: [..."abcdef", "z@1"],
    sizeBytes: index,
  }));
  const counts = { listings: 0, changes: 0 };
  const read = async () => {
    counts.listings += 1;
    return stored.reverse();
  };
  const list = new ImageList(clock, { store: { list: read }, changed: () => (counts.changes += 1), warn: ignore });
  list.refresh();
  await clock.pass(1_000);
  list.used("0");
  await clock.pass(590_000);
  t.equal(list.images?.length, 50);
  t.same(list.images?.[0], { names: ["z@1", "a", "b", "c", "d"], sizeBytes: 59 });
  list.used("new");
  await clock.pass(1_000);
  t.same(counts, { listings: 2, changes: 1 });
});

t.test("a failed pull names its remedy", async (t) => {
  const cases = {
    "http: server gave HTTP response to HTTPS client": "endpoint http://r:1 under mirrors in registries.yaml",
    "x509: certificate signed by unknown authority": 'configs."r:1".tls.ca_file',
    "remote error: tls: bad certificate": "cert_file",
    "x509: certificate is valid for a, not b": "insecure_skip_verify",
    "no basic auth credentials": "imagePullSecrets",
    "no match for platform in manifest: not found": "architecture",
    "manifest unknown": "name and tag",
    "dial tcp: lookup r: no such host": "image import",
  };
  for (const [message, remedy] of Object.entries(cases)) t.match(withRemedy(message, "r:1"), remedy);
});
