// Drills that rehearse a recovery on a scratch copy. The real cluster only serves one snapshot.
import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { AdminAccess, ClusterConnection } from "@triarch/cluster-api";
import { assertDefined, utf8 } from "@triarch/base";
import { messageOf } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import { downloadSnapshot, liveMembers, newestMember, recoverCluster, withMember } from "@triarch/recovery";
import { SupervisorClient } from "@triarch/supervisor";
import { passedIf, recoveryReport, recoveryTimeCheck } from "./recovery-report.ts";
import type { DrillCheck, DrillReport, Thresholds } from "./report.ts";
import { keysIn, lostObjectsOf, objectKeys, ScratchCopy, type RunOptions } from "./scratch-copy.ts";

export const recoveryDrills = [
  { name: "snapshot-restore", description: "restore a new snapshot into a scratch cluster", needs: [], masters: 1 },
  {
    name: "quorum-recovery",
    description: "destroy two of three servers of a scratch copy, then recover",
    needs: [],
    masters: 3,
  },
] as const;
type RecoveryDrill = (typeof recoveryDrills)[number];

const writeCount = 100;
const written = { key: utf8("/triarch/drill/"), rangeEnd: utf8("/triarch/drill0"), countOnly: true };

export async function runRecoveryDrill(
  drill: RecoveryDrill,
  access: ClusterConnection,
  thresholds: Thresholds,
  options: RunOptions,
): Promise<DrillReport> {
  const run = { drill, access, thresholds, started: new Date() };
  try {
    const { catchUpMs, objects, lostObjects, acknowledged, lostWrites } = await rehearse(drill, access, options);
    const checks: DrillCheck[] = [
      recoveryTimeCheck(catchUpMs, thresholds),
      { name: "objects", result: passedIf(lostObjects === 0), detail: `${lostObjects} of ${objects} lost` },
    ];
    if (acknowledged > 0) {
      const result = passedIf(lostWrites <= (thresholds.lostWrites ?? 0));
      checks.push({ name: "acknowledged writes", result, detail: `${lostWrites} of ${acknowledged} lost` });
    }
    return recoveryReport(run, checks, { catchUpMs, lostWrites: lostWrites + lostObjects, acknowledged });
  } catch (error) {
    return recoveryReport(run, [{ name: "recovery", result: "failed", detail: messageOf(error) }]);
  }
}

async function rehearse({ name, masters: servers }: RecoveryDrill, access: ClusterConnection, options: RunOptions) {
  const { signal, progress } = options;
  await using copy = await ScratchCopy.create(access, options);
  const file = join(copy.folder, "snapshot.db");
  await downloadSnapshot(access, await newestMember(access), file, { signal });
  let sinceMs = performance.now();
  await copy.restore(file, { masters: servers, ...(await copy.survivingKeys()) });
  const scratch = await copy.start();
  const acknowledged = name === "quorum-recovery" ? writeCount : 0;
  if (acknowledged > 0) {
    await progress.step("Destroying two servers", () => writeThenLoseQuorum(scratch));
    sinceMs = performance.now();
    await recoverCluster(copy.dataDir, { progress, signal, confirm: () => true }, { platform: systemPlatform });
    await copy.start();
  }
  const catchUpMs = Math.round(performance.now() - sinceMs);
  const { count } = await withMember(scratch, await newestMember(scratch), (client) => client.range(written));
  const expected = objectKeys(await keysIn(file, copy));
  const lostObjects = await lostObjectsOf(expected, copy);
  return { catchUpMs, acknowledged, lostWrites: acknowledged - count, objects: expected.length, lostObjects };
}

/** Kills every server but the most recent follower, and deletes their stores. */
async function writeThenLoseQuorum(scratch: AdminAccess): Promise<void> {
  const { paths } = scratch.directory;
  await withMember(scratch, await newestMember(scratch), async (client) => {
    for (let i = 0; i < writeCount; i++) await client.put({ key: utf8(`/triarch/drill/${i}`), value: utf8("written") });
  });
  const survivor = assertDefined((await liveMembers(scratch))[1], "acknowledged writes need a follower");
  const supervisor = new SupervisorClient(paths, { platform: systemPlatform });
  for (const { name, pid } of (await supervisor.status()) ?? []) {
    if (name === survivor.name) continue;
    await supervisor.order("hold", name);
    if (pid !== undefined) process.kill(pid, "SIGKILL");
    await rm(paths.member(name), { recursive: true, force: true, maxRetries: 3 });
  }
}
