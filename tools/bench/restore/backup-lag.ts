// The lag of continuous backup: from the acknowledgement of a write until a segment in the directory contains it.
import { setTimeout as delay } from "node:timers/promises";
import type { AdminAccess } from "@triarch/cluster-api";
import { Catalog, listDirectory } from "@triarch/backups";
import { assertDefined, utf8 } from "@triarch/base";
import { systemPlatform as platform } from "@triarch/platform";
import { newestMember, withMember } from "@triarch/recovery";

/** Not a divisor of the interval between segments, so that the writes fall on every phase of it. */
const writeIntervalMs = 37;
/** Each lag is overstated by at most this, plus the time to list the directory. */
const pollIntervalMs = 20;
const lagMsMax = 60_000;

interface Write {
  readonly revision: number;
  readonly acknowledgedMs: number;
}

/** Writes a key for `seconds`, and waits until every write is archived. @returns the lag of each write */
export async function measureLagsMs(access: AdminAccess, seconds: number): Promise<number[]> {
  const waiting = new Set<Write>();
  const lagsMs: number[] = [];
  const progress = { isWriting: true };
  const write = withMember(access, await newestMember(access), async (client) => {
    for (const endMs = performance.now() + 1000 * seconds; performance.now() < endMs; await delay(writeIntervalMs)) {
      const { header } = await client.put({ key: utf8("/bench/lag"), value: utf8("probe") });
      const { revision } = assertDefined(header, "a response has a header");
      waiting.add({ revision, acknowledgedMs: performance.now() });
    }
  }).finally(() => (progress.isWriting = false));
  const observe = async (): Promise<void> => {
    for (; progress.isWriting || waiting.size > 0; await delay(pollIntervalMs)) {
      const segments = new Catalog(await listDirectory(access.snapshotsDir, { platform })).segments();
      for (const pending of waiting) {
        const { revision, acknowledgedMs } = pending;
        const lagMs = performance.now() - acknowledgedMs;
        if (lagMs > lagMsMax) throw new Error(`revision ${revision} is in no segment after ${lagMsMax} ms`);
        if (!segments.some(({ firstRevision, lastRevision }) => firstRevision <= revision && revision <= lastRevision))
          continue;
        lagsMs.push(lagMs);
        waiting.delete(pending);
      }
    }
  };
  await Promise.all([write, observe()]);
  return lagsMs.map(Math.round);
}
