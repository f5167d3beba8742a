// For how long the applications of two guides accept no writes after the loss of their machine. There is no peer.
// By turns, the machine loses its carrier or is isolated with it. A lost write or a second primary fails the benchmark.
import assert from "node:assert/strict";
import { SystemdLab } from "@triarch/lab";
import { HostLab } from "../../test/lab/host-lab.ts";
import { Database, needsDatabase } from "../../test/lab/postgresql.ts";
import { Journal, needsJournal } from "../../test/lab/replicated-storage.ts";
import { progress } from "./figures.ts";
import type { Outcome } from "./outcome.ts";
import { timesOutcome, type RecoveryOptions, type Times } from "./recovery/times.ts";

export async function benchPostgresql(options: RecoveryOptions): Promise<Outcome> {
  await using lab = await createLab(await needsDatabase());
  const database = await Database.start(new HostLab(lab));
  const rows: Times[] = [];
  for (const name of ["synchronous", "fenced in place"]) {
    if (name !== "synchronous") await database.fenceInPlace();
    const oursMs: number[] = [];
    for (let round = 0; round < options.rounds; round++) {
      const loss = await database.losePrimary({ keepsCarrier: round % 2 === 0 });
      progress(`${name}, ${loss.summary}`);
      assert(!loss.hadTwoPrimaries, "two primaries accepted writes");
      if (name === "synchronous") assert.deepEqual(loss.missing, [], "acknowledged rows were lost");
      oursMs.push(loss.outage.durationMs);
      await loss.lost.machine.plug();
      await database.awaitWhole();
    }
    rows.push({ name, oursMs, peerMs: [] });
  }
  return timesOutcome(rows, options, []);
}

export async function benchReplicatedStorage(options: RecoveryOptions): Promise<Outcome> {
  await using lab = await createLab(await needsJournal());
  const journal = await Journal.start(new HostLab(lab));
  const oursMs: number[] = [];
  for (let round = 0; round < options.rounds; round++) {
    const loss = await journal.loseMachine({ keepsCarrier: round % 2 === 0 });
    progress(`${loss.summary}; the forecast said ${loss.forecast?.seconds} s`);
    assert.deepEqual(loss.missing, [], "synced writes were lost");
    assert(loss.heldCopy, "the lost machine held no copy of the data");
    oursMs.push(loss.outage.durationMs);
    await loss.lost.machine.plug();
    await journal.awaitWhole();
  }
  return timesOutcome([{ name: "one pod on SeaweedFS", oursMs, peerMs: [] }], options, []);
}

function createLab(missing: string | false): Promise<SystemdLab> {
  if (missing !== false) throw new Error(missing);
  return SystemdLab.create();
}
