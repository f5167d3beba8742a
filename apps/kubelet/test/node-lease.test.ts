import t from "tap";
import type { Lease, Node } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { systemPlatform } from "@triarch/platform";
import { createLogger } from "@triarch/telemetry";
import { FakeClock } from "@triarch/test-support";
import { keepNodeLease } from "../src/node/node-lease.ts";

const logger = createLogger({ component: "test", levels: "error" }, { platform: systemPlatform });
const common = { logger, nodeName: "n1", leasePeriodMs: 10_000, leaseDurationSeconds: 40 };

/** @returns when each attempt started */
async function attemptTimes(attempts: readonly { takesMs: number; fails?: true }[]): Promise<number[]> {
  const clock = new FakeClock(0);
  const started: number[] = [];
  const stop = new AbortController();
  const client = {
    get: async () => ({ metadata: { name: "n1" } }),
    update: async (_: unknown, lease: object) => {
      const { takesMs, fails } = attempts[started.push(clock.nowMs()) - 1]!;
      clock.advance(takesMs);
      if (started.length === attempts.length) stop.abort();
      if (fails) throw new Error("no response");
      return lease;
    },
  } as unknown as KubeClient;
  const options = { ...common, client, clock, nodes: new Map<string, Node>() };
  await keepNodeLease(systemPlatform, options, stop.signal, async (ms) => clock.advance(ms));
  return started;
}

t.test("a slow or failed renewal does not use up the grace period", async (t) => {
  const [quick, rejected] = [{ takesMs: 0 }, { takesMs: 0, fails: true }] as const;
  t.strictSame(await attemptTimes([{ takesMs: 6_000 }, quick, quick]), [0, 10_000, 20_000]);
  t.strictSame(await attemptTimes([{ takesMs: 10_000, fails: true }, quick]), [0, 10_000]);
  t.strictSame(await attemptTimes([rejected, rejected, quick, rejected, quick]), [0, 200, 600, 10_600, 10_800]);
  const outage = await attemptTimes(Array.from({ length: 10 }, () => rejected));
  t.equal(outage[9]! - outage[8]!, 10_000, "the back-off ends at the period");
});

t.test("the Lease is owned by the Node that is stored, and is renewed whether or not there is one", async (t) => {
  const steps: readonly { cached?: string; stored?: string; owner?: string; reads: number; when: string }[] = [
    { reads: 1, when: "before the registration" },
    { cached: "a", stored: "a", owner: "a", reads: 1, when: "after it" },
    { cached: "a", stored: "a", owner: "a", reads: 0, when: "while nothing changes" },
    { owner: "a", reads: 1, when: "while the Node is deleted or unreadable" },
    { cached: "b", stored: "b", owner: "b", reads: 1, when: "after a second registration" },
    { cached: "c", stored: "a", owner: "a", reads: 1, when: "after a restore that the cache has not seen" },
  ];
  const nodeOf = (uid: string | undefined): Node | undefined => (uid === undefined ? undefined : { metadata: { uid } });
  const stop = new AbortController();
  let [index, reads] = [0, 0];
  const written: Lease[] = [];
  const client = {
    get: async (ref: unknown) => {
      if (ref === resourceRefs.leases) return { metadata: { name: "n1" } };
      reads += 1;
      return nodeOf(steps[index]?.stored) ?? Promise.reject(new Error("no response"));
    },
    update: async (_: unknown, lease: Lease) => (written[index] = lease),
  } as unknown as KubeClient;
  const nodes = { get: () => nodeOf(steps[index]?.cached) };
  await keepNodeLease(
    systemPlatform,
    { ...common, client, clock: systemPlatform.clock, nodes },
    stop.signal,
    async () => {
      const { owner: uid, when, reads: expectedReads } = steps[index]!;
      const owners = uid && [{ apiVersion: "v1", kind: "Node", name: "n1", uid }];
      t.strictSame([written[index]!.metadata?.ownerReferences, reads], [owners, expectedReads], when);
      [index, reads] = [index + 1, 0];
      if (index === steps.length) stop.abort();
    },
  );
});
