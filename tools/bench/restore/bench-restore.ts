// Time from a snapshot file to an API that lists its objects: triarch, and etcd with kube-apiserver, in turns.
import { createHash, randomBytes, randomUUID } from "node:crypto";
import { mkdtempDisposable, rm, writeFile } from "node:fs/promises";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { encodeProtobuf } from "@triarch/api";
import { utf8 } from "@triarch/base";
import { planSnapshot } from "@triarch/bbolt";
import { KeyValue } from "@triarch/etcd-proto";
import { encodeRevisionKey } from "@triarch/mvcc";
import { callApi, createPki, realPrograms, startKubernetes } from "../../../test/recovery/real-kubernetes.ts";
import { TestCluster } from "../../../test/support/cluster.ts";
import { until } from "../../../test/support/until.ts";
import { median, progress, short, table } from "../figures.ts";

const basePort = 24_400;

/** @param options.only one object count instead of 10,000 and 100,000 */
export async function benchRestore(options: {
  readonly rounds: number;
  readonly only: string | undefined;
  readonly json: boolean;
}): Promise<string> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "triarch-bench-"));
  const [snapshot, pki, dataDir] = [join(folder.path, "s.db"), join(folder.path, "pki"), join(folder.path, "etcd")];
  const programs = await realPrograms("1.34");
  await createPki(pki);
  const results = [];
  for (const objects of options.only === undefined ? [10_000, 100_000] : [Number(options.only)]) {
    await writeSnapshot(snapshot, objects);
    const [ours, theirs]: [number[], number[]] = [[], []];
    for (let round = 1; round <= options.rounds; round++) {
      const report = (system: string, timeMs: number): number => {
        progress(`${objects} objects, round ${round}, ${system}: ${short(timeMs)} ms, load average ${loadavg()[0]}`);
        return timeMs;
      };
      ours.push(report("triarch", await timeTriarch({ snapshot, pki }, objects)));
      if (programs === undefined) continue;
      await rm(dataDir, { recursive: true, force: true });
      const startMs = performance.now();
      await using kubernetes = await startKubernetes(programs, { dataDir, pki, snapshot });
      await waitUntilServed(kubernetes, objects);
      theirs.push(report("etcd and kube-apiserver", performance.now() - startMs));
    }
    results.push({ objects, triarchMs: median(ours), kubernetesMs: programs && median(theirs) });
  }
  const rows = results.map((result) =>
    Object.values(result).map((value) => (value === undefined ? "not installed" : short(value))),
  );
  return options.json ? JSON.stringify(results) : table(["objects", "triarch, ms", "etcd + kube-apiserver, ms"], rows);
}

async function timeTriarch({ snapshot, pki }: { snapshot: string; pki: string }, objects: number): Promise<number> {
  const cluster = await TestCluster.create({ runtime: "hollow", basePort });
  try {
    const startMs = performance.now();
    await cluster.mustTriarch([
      "snapshot",
      "restore",
      snapshot,
      "--pki-dir",
      pki,
      "--masters=1",
      "--workers=0",
      "--runtime=hollow",
      `--base-port=${basePort}`,
    ]);
    const served = waitUntilServed({ url: `https://127.0.0.1:${basePort + 1}`, pki }, objects).then(
      () => performance.now() - startMs,
    );
    return (await Promise.all([served, cluster.up()]))[0];
  } finally {
    await cluster.destroy();
  }
}

async function waitUntilServed(api: { url: string; pki: string }, objects: number): Promise<void> {
  await until("the API", 120_000, () => callApi(api, "GET", "/readyz"));
  const list = await until("the list", 120_000, () =>
    callApi(api, "GET", "/api/v1/namespaces/bench/configmaps?limit=1"),
  );
  if (!list.includes(`"remainingItemCount":${objects - 1}`)) throw new Error(`objects are missing: ${list}`);
}

/** ConfigMaps of about 1 KiB, in kube-apiserver's protobuf form. */
async function writeSnapshot(file: string, objects: number): Promise<void> {
  const rows = Array.from({ length: objects }, (_, i) => {
    const metadata = { name: `c${i}`, namespace: "bench", uid: randomUUID() };
    const value = encodeProtobuf("v1", "ConfigMap", { metadata, data: { value: randomBytes(450).toString("hex") } });
    const row = {
      key: utf8(`/registry/configmaps/bench/c${i}`),
      value,
      createRevision: i + 2,
      modRevision: i + 2,
      version: 1,
    };
    return [encodeRevisionKey(i + 2, 0), KeyValue.encode(row)] as const;
  });
  const empty = ["meta", "members", "members_removed"].map((name) => ({ name, rows: () => [] }));
  await writeFile(
    file,
    (await planSnapshot([{ name: "key", rows: () => rows }, ...empty])).chunks(createHash("sha256")),
  );
}
