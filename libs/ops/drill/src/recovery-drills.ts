// Drills that rehearse a recovery on a scratch copy. The real cluster only serves one snapshot.
import { mkdtempDisposable, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { assertDefined, utf8 } from "@triarch/base";
import type { AdminAccess, ClusterConnection } from "@triarch/data-dir";
import { settingList } from "@triarch/host-plan";
import { messageOf, type Progress } from "@triarch/operation";
import {
  downloadSnapshot,
  freeBasePort,
  liveMembers,
  newestMember,
  openObjects,
  recoverCluster,
  restoreCluster,
  startMasters,
  withMember,
} from "@triarch/recovery";
import { SupervisorClient } from "@triarch/supervisor";
import { figureLabels, type DrillCheck, type DrillReport, type Figures, type Thresholds } from "./report.ts";

export const recoveryDrills = [
  { name: "snapshot-restore", description: "restore a new snapshot into a scratch cluster", needs: [], masters: 1 },
  {
    name: "quorum-recovery",
    description: "destroy two of three masters of a scratch copy, then recover",
    needs: [],
    masters: 3,
  },
] as const;
type RecoveryDrill = (typeof recoveryDrills)[number];

const writeCount = 100;
const written = { key: utf8("/triarch/drill/"), rangeEnd: utf8("/triarch/drill0"), countOnly: true };

interface RunOptions {
  readonly signal: AbortSignal;
  readonly progress: Progress;
}

/** These expire, or are rewritten by masters that start. */
const transientKinds = ["Event", "Lease", "Endpoints", "EndpointSlice"];

/** The recovery time is reported as `catchUpMs`. */
export async function runRecoveryDrill(
  drill: RecoveryDrill,
  access: ClusterConnection,
  thresholds: Thresholds,
  options: RunOptions,
): Promise<DrillReport> {
  const started = new Date();
  const checks: DrillCheck[] = [];
  const check = (name: string, passed: boolean, detail: string): void =>
    void checks.push({ name, result: passed ? "passed" : "failed", detail });
  const outcome = await rehearse(drill, access, options).catch((error: unknown) =>
    check("recovery", false, messageOf(error)),
  );
  if (outcome) {
    const { catchUpMs, objects, lostObjects, acknowledged, lostWrites } = outcome;
    const detail = `${catchUpMs} ms until the API was ready`;
    if (thresholds.catchUpMs !== undefined) check("recovery time", catchUpMs <= thresholds.catchUpMs, detail);
    else checks.push({ name: "recovery time", result: "skipped", detail: `${detail}; catchUpMs has no threshold` });
    check("objects", lostObjects === 0, `${lostObjects} of ${objects} lost`);
    if (acknowledged > 0)
      check("acknowledged writes", lostWrites <= (thresholds.lostWrites ?? 0), `${lostWrites} of ${acknowledged} lost`);
  }
  const passed = checks.every(({ result }) => result !== "failed");
  return {
    ...(Object.fromEntries(Object.keys(figureLabels).map((figure) => [figure, null])) as Figures),
    ...(outcome ? { catchUpMs: outcome.catchUpMs, lostWrites: outcome.lostWrites + outcome.lostObjects } : {}),
    drill: drill.name,
    description: drill.description,
    cluster: { id: access.clusterId, members: access.servers.map(({ name }) => name) },
    startedAt: started.toISOString(),
    durationMs: Date.now() - started.getTime(),
    result: passed ? "passed" : "failed",
    passed,
    leaderBefore: "",
    leaderAfter: "",
    writes: { acknowledged: outcome ? outcome.acknowledged : 0, refused: 0, unknown: 0 },
    linearizability: null,
    thresholds,
    checks,
    roles: [],
    faults: [],
    intervals: [],
    acknowledgedAtMs: [],
  };
}

async function rehearse({ name, masters }: RecoveryDrill, access: ClusterConnection, { signal, progress }: RunOptions) {
  await using folder = await mkdtempDisposable(join(tmpdir(), "triarch-drill-"));
  await using cleanup = new AsyncDisposableStack();
  const [file, dataDir] = [join(folder.path, "snapshot.db"), join(folder.path, "data")];
  await downloadSnapshot(access, await newestMember(access), file, { signal });
  const encryptionFile = await access.readEncryptionFile();
  const encryptionProviderConfig = encryptionFile && join(folder.path, "encryption.yaml");
  if (encryptionProviderConfig) await writeFile(encryptionProviderConfig, encryptionFile, { mode: 0o600 });
  const [quotaBackendBytes] = settingList(access.settings, "quota-backend-bytes");
  const options = {
    dataDir,
    masters,
    workers: 0,
    runtime: "hollow",
    basePort: await freeBasePort(masters),
    schedule: false,
    quotaBackendBytes,
  } as const;
  const start = () => progress.step("Starting the scratch cluster", () => startMasters(dataDir, cleanup, signal));
  let sinceMs = performance.now();
  await restoreCluster(
    file,
    { ...options, ...(encryptionProviderConfig ? { encryptionProviderConfig } : {}) },
    progress,
    signal,
  );
  const scratch = await start();
  const acknowledged = name === "quorum-recovery" ? writeCount : 0;
  if (acknowledged > 0) {
    await progress.step("Destroying two masters", () => writeThenLoseQuorum(scratch));
    sinceMs = performance.now();
    await recoverCluster(dataDir, { progress, signal, confirm: () => true });
    await start();
  }
  const catchUpMs = Math.round(performance.now() - sinceMs);
  const { count } = await withMember(scratch, await newestMember(scratch), (client) => client.range(written));
  const [before, after] = [await objectKeys(file, dataDir), await objectKeys(undefined, dataDir)];
  const lostObjects = [...before].filter((key) => !after.has(key)).length;
  return { catchUpMs, acknowledged, lostWrites: acknowledged - count, objects: before.size, lostObjects };
}

/** Kills every master but the most recent follower, and deletes their stores. */
async function writeThenLoseQuorum(scratch: AdminAccess): Promise<void> {
  const { paths } = scratch.directory;
  await withMember(scratch, await newestMember(scratch), async (client) => {
    for (let i = 0; i < writeCount; i++) await client.put({ key: utf8(`/triarch/drill/${i}`), value: utf8("written") });
  });
  const survivor = assertDefined((await liveMembers(scratch))[1], "acknowledged writes need a follower");
  const supervisor = new SupervisorClient(paths);
  for (const { name, pid } of (await supervisor.status()) ?? []) {
    if (name === survivor.name) continue;
    await supervisor.order("hold", name);
    if (pid !== undefined) process.kill(pid, "SIGKILL");
    await rm(paths.member(name), { recursive: true, force: true, maxRetries: 3 });
  }
}

async function objectKeys(file: string | undefined, dataDir: string): Promise<ReadonlySet<string>> {
  await using snapshot = await openObjects(file, { dataDir });
  const keys = new Set<string>();
  for await (const { key } of snapshot.rows((_, { kind = "" }) => !transientKinds.includes(kind))) keys.add(key);
  return keys;
}
