// Shared helpers for tests of scheduled snapshots: a fake wall clock, the schedule's key and the result of a run.
import { readdirSync } from "node:fs";
import {
  encodeSchedule,
  lastSnapshotKey,
  snapshotScheduleKey,
  type LastSnapshot,
  type SnapshotSchedule,
} from "@triarch/backups";
import { systemClock, utf8, utf8Text, type Clock } from "@triarch/base";
import type { FakeClock } from "@triarch/test-support";
import type { EtcdServer } from "../src/index.ts";
import { nextPoll } from "./local-cluster.ts";

/** The wall clock of `clock`. Leases and timeouts stay on real time. */
export function wallClockOf(clock: FakeClock): Clock {
  return { ...systemClock, nowMs: () => clock.nowMs() };
}

export async function setSchedule(server: EtcdServer, schedule: SnapshotSchedule | undefined): Promise<void> {
  await server.put({ key: utf8(snapshotScheduleKey), value: encodeSchedule(schedule) });
}

/** Everything in a directory of snapshots but the folder of its histories. */
export function filesIn(directory: string): string[] {
  return readdirSync(directory).filter((name) => name !== "histories");
}

/** The result of a run, once there is one from `atMs` or later. */
export async function resultFrom(server: EtcdServer, atMs: number): Promise<LastSnapshot> {
  for (;;) {
    const { kvs } = await server.range({ key: utf8(lastSnapshotKey), serializable: true });
    const last = kvs[0] === undefined ? undefined : (JSON.parse(utf8Text(kvs[0].value)) as LastSnapshot);
    if (last !== undefined && last.atMs >= atMs) return last;
    await nextPoll();
  }
}
