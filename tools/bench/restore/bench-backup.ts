// Measures continuous backup: its cost in write throughput, its lag, and the speed of replay.
import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { openAdminAccess, type AdminAccess } from "@triarch/cluster-api";
import { generateAgeKey } from "@triarch/backups";
import { utf8 } from "@triarch/base";
import { systemPlatform as platform } from "@triarch/platform";
import { newestMember, openSnapshot, withMember } from "@triarch/recovery";
import { TestCluster } from "../../../test/support/cluster.ts";
import { until } from "../../../test/support/until.ts";
import { median, table, worst } from "../figures.ts";
import type { Outcome } from "../outcome.ts";
import { measureLagsMs } from "./backup-lag.ts";

const basePort = 24_700;
const writers = 32;
const warmUpSeconds = 25;
const idleLagSeconds = 10;
const replayedChanges = 60_000;

interface Lag {
  readonly writes: number;
  readonly medianMs: number;
  readonly maxMs: number;
}

/** Three servers, an encrypted archive in a directory, and rounds with and without it in turn. */
export async function benchBackup(options: {
  readonly rounds: number;
  readonly seconds: number;
  readonly json: boolean;
}): Promise<Outcome> {
  const cluster = await TestCluster.create({ runtime: "hollow", basePort, masters: 3, workers: 0 });
  try {
    await cluster.up();
    const [access, keyFile] = [await openAdminAccess(cluster.dataDir, { platform }), cluster.file("key")];
    await writeFile(keyFile, (await generateAgeKey()).content, { mode: 0o600 });
    const archive = async (): Promise<void> => {
      await cluster.mustTriarch(["snapshot", "schedule", "--continuous", "--key-file", keyFile]);
      await until(
        "a snapshot",
        60_000,
        async () => /restorable/.exec(await cluster.mustTriarch(["snapshot", "schedule"])) ?? undefined,
      );
      await delay(2_000);
    };
    await archive();
    await writeKeys(access);
    await delay(2_000);
    const startMs = performance.now();
    await using replayed = await openSnapshot(access.snapshotsDir, { latest: true, keyFile }, { platform });
    const replayPerSecond = Math.round((1000 * (replayed.point?.changes ?? 0)) / (performance.now() - startMs));
    const idleLagsMs = await measureLagsMs(access, idleLagSeconds);
    const [loadedLagsMs] = await Promise.all([measureLagsMs(access, warmUpSeconds), updateRate(access, warmUpSeconds)]);
    const rounds = [];
    for (let round = 0; round < options.rounds; round++) {
      const archived = await updateRate(access, options.seconds);
      await cluster.mustTriarch(["snapshot", "schedule", "--stop"]);
      const plain = await updateRate(access, options.seconds);
      rounds.push({ archived, plain, ratio: (archived / plain).toFixed(3) });
      if (round + 1 < options.rounds) await archive();
    }
    const [idleLag, loadedLag] = [lagOf(idleLagsMs), lagOf(loadedLagsMs)];
    const rows = rounds.map((round) => Object.values(round).map(String));
    const text = [
      table(["writes/s, archived", "writes/s, not archived", "ratio"], rows),
      `replay: ${replayPerSecond} changes/s`,
      `lag, idle: ${lagText(idleLag)}`,
      `lag, beside ${writers} writers: ${lagText(loadedLag)}`,
    ].join("\n");
    return {
      text: options.json ? JSON.stringify({ replayPerSecond, idleLag, loadedLag, rounds }) : text,
      measures: [
        { name: "replay, changes/s", ours: [replayPerSecond] },
        { name: "lag when idle, ms", ours: idleLagsMs },
        { name: "lag under load, ms", ours: loadedLagsMs },
        { name: "updates/s with the archive", ours: rounds.map(({ archived }) => archived) },
        { name: "updates/s without the archive", ours: rounds.map(({ plain }) => plain) },
      ],
      peers: [],
    };
  } finally {
    await cluster.destroy();
  }
}

function lagOf(lagsMs: readonly number[]): Lag {
  return { writes: lagsMs.length, medianMs: median(lagsMs), maxMs: worst(lagsMs) };
}

function lagText({ writes, medianMs, maxMs }: Lag): string {
  return `median ${medianMs} ms, maximum ${maxMs} ms, of ${writes} writes`;
}

/** 1 KiB each, of which half compresses. */
function payload(): string {
  return randomBytes(256).toString("hex").padEnd(1024, "x");
}

async function writeKeys(access: AdminAccess): Promise<void> {
  let count = 0;
  await withMember(access, await newestMember(access), async (client) => {
    const write = async (): Promise<void> => {
      while (count++ < replayedChanges)
        await client.put({ key: utf8(`/bench/${count % 20_000}`), value: utf8(payload()) });
    };
    await Promise.all(Array.from({ length: 4 * writers }, write));
  });
}

/** ConfigMap updates per second, through the API. */
async function updateRate(access: AdminAccess, seconds: number): Promise<number> {
  const client = await access.connect("bench");
  const [path, endMs] = ["/api/v1/namespaces/default/configmaps", performance.now() + 1000 * seconds];
  let count = 0;
  const write = async (_: unknown, writer: number): Promise<void> => {
    const object = () => ({ metadata: { name: `bench-${writer}` }, data: { value: payload() } });
    await client.raw({ method: "POST", path, body: object() });
    while (performance.now() < endMs) {
      const { statusCode } = await client.raw({ method: "PUT", path: `${path}/bench-${writer}`, body: object() });
      if (statusCode === 200) count += 1;
    }
  };
  await Promise.all(Array.from({ length: writers }, write)).finally(() => client.close());
  return Math.round(count / seconds);
}
