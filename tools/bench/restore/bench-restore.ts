// Time from a snapshot file to an API that lists its objects: triarch, and etcd with kube-apiserver, in turns.
import { createHash, randomBytes, randomUUID } from "node:crypto";
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { encodeProtobuf } from "@triarch/api";
import { utf8 } from "@triarch/base";
import { planSnapshot } from "@triarch/bbolt";
import { KeyValue } from "@triarch/etcd-proto";
import { hasCommand } from "@triarch/machine";
import { encodeRevisionKey } from "@triarch/mvcc";
import { systemPlatform as platform } from "@triarch/platform";
import { callApi, createPki, startKubernetes } from "../../../test/recovery/real-kubernetes.ts";
import { TestCluster } from "../../../test/support/cluster.ts";
import { until } from "../../../test/support/until.ts";
import { progress, short } from "../figures.ts";
import type { Outcome } from "../outcome.ts";
import { nameWithVersion } from "../peer-programs.ts";
import { sizesOf, timesOutcome, type RecoveryOptions, type Times } from "../recovery/times.ts";

const basePort = 24_400;
const stepTimeoutMs = 600_000;
const peerPrograms = { etcd: "etcd", etcdctl: "etcdctl", etcdutl: "etcdutl", apiserver: "kube-apiserver" };

interface Round {
  /** Time until the API is ready and lists the objects. */
  readonly servingMs: number;
  /** Time until the watch cache also holds them. */
  readonly cachedMs: number;
}

interface Files {
  readonly snapshot: string;
  readonly pki: string;
}

export async function benchRestore(options: RecoveryOptions): Promise<Outcome> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "triarch-bench-"));
  const files = { snapshot: join(folder.path, "s.db"), pki: join(folder.path, "pki") };
  await createPki(files.pki);
  const hasPeer =
    (await hasCommand(peerPrograms.etcdutl, { platform })) && (await hasCommand(peerPrograms.apiserver, { platform }));
  if (hasPeer) progress(`beside ${await nameWithVersion("etcd")} and ${await nameWithVersion("kube-apiserver")}`);
  else progress("etcdutl and kube-apiserver are not both on the PATH: no comparison. `build-peers` builds them");
  const rows: Times[] = [];
  for (const objects of sizesOf(options, [100_000, 1_000_000])) {
    await writeSnapshot(files.snapshot, objects);
    const [ours, theirs]: [Round[], Round[]] = [[], []];
    for (let round = 0; round < options.rounds; round++) {
      ours.push(report("triarch", await timeTriarch(files, objects)));
      if (hasPeer) theirs.push(report("the peer", await timePeer(files, objects)));
    }
    const row = (until: string, figure: keyof Round): Times => ({
      name: `${short(objects)} objects are ${until}`,
      oursMs: ours.map((round) => round[figure]),
      peerMs: theirs.map((round) => round[figure]),
    });
    rows.push(row("listed", "servingMs"), row("in the watch cache", "cachedMs"));
  }
  return timesOutcome(rows, options, [peerPrograms.etcd, peerPrograms.apiserver]);
}

function report(system: string, round: Round): Round {
  progress(
    `${system}: ${short(round.servingMs)} ms, cached after ${short(round.cachedMs)} ms, load average ${loadavg()[0]}`,
  );
  return round;
}

async function timePeer(files: Files, objects: number): Promise<Round> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "triarch-bench-"));
  const startMs = performance.now();
  await using kubernetes = await startKubernetes(peerPrograms, { ...files, dataDir: join(folder.path, "etcd") });
  return await timeUntilServed(kubernetes, objects, startMs);
}

async function timeTriarch({ snapshot, pki }: Files, objects: number): Promise<Round> {
  const cluster = await TestCluster.create({ runtime: "hollow", basePort });
  try {
    const startMs = performance.now();
    await cluster.mustTriarch(
      [
        "snapshot",
        "restore",
        snapshot,
        "--pki-dir",
        pki,
        "--masters=1",
        "--workers=0",
        "--runtime=hollow",
        `--base-port=${basePort}`,
      ],
      { timeoutMs: stepTimeoutMs },
    );
    const served = timeUntilServed({ url: `https://127.0.0.1:${basePort + 1}`, pki }, objects, startMs);
    return (await Promise.all([served, cluster.up()]))[0];
  } finally {
    await cluster.destroy();
  }
}

async function timeUntilServed(api: { url: string; pki: string }, objects: number, startMs: number): Promise<Round> {
  await until("the API", stepTimeoutMs, () => callApi(api, "GET", "/readyz"));
  const list = await until("the list", stepTimeoutMs, () =>
    callApi(api, "GET", "/api/v1/namespaces/bench/configmaps?limit=1"),
  );
  if (!list.includes(`"remainingItemCount":${objects - 1}`)) throw new Error(`objects are missing: ${list}`);
  const servingMs = performance.now() - startMs;
  // Both servers need their watch cache for a list with a selector at any revision.
  const selected = "/api/v1/configmaps?resourceVersion=0&fieldSelector=metadata.name=c0";
  await until("the watch cache", stepTimeoutMs, () => callApi(api, "GET", selected));
  return { servingMs, cachedMs: performance.now() - startMs };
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
