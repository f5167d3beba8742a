import t from "tap";
import { seededRng } from "@triarch/base";
import type { Lease } from "@triarch/apimachinery";
import { type KubeClient, resourceRefs, runLeaderElection } from "@triarch/client";
import { leaseStore } from "./lease-store.ts";

function candidate(
  store: ReturnType<typeof leaseStore>,
  identity: string,
  leading: Set<string>,
  seed: number,
  timeScale = 1,
) {
  const stop = new AbortController();
  const started = Promise.withResolvers<void>();
  const ended = runLeaderElection(
    {
      client: store.clientOf(identity),
      name: "test",
      identity,
      clock: store.time.clock,
      rng: seededRng(seed),
      leaseDurationMs: 1_000 * timeScale,
      renewDeadlineMs: 700 * timeScale,
      retryPeriodMs: 20 * timeScale,
      lead: async (signal) => {
        leading.add(identity);
        started.resolve();
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
        leading.delete(identity);
      },
    },
    stop.signal,
    store.time,
  );
  return { stop, started: started.promise, ended };
}

t.test("one leads; released on stop, taken over; cut off, it steps down before another leads", async (t) => {
  const store = leaseStore();
  const leading = new Set<string>();
  const [a, b, c] = ["a", "b", "c"].map((identity, i) => candidate(store, identity, leading, i)) as [
    ReturnType<typeof candidate>,
    ReturnType<typeof candidate>,
    ReturnType<typeof candidate>,
  ];
  const all = new Map([
    ["a", a],
    ["b", b],
    ["c", c],
  ]);
  await Promise.race([a.started, b.started, c.started]);
  t.equal(leading.size, 1);
  const first = store.holder() ?? "";
  all.get(first)?.stop.abort();
  t.equal(await all.get(first)?.ended, "stopped");
  all.delete(first);
  await Promise.race([...all.values()].map((contender) => contender.started));
  const second = store.holder() ?? "";
  t.not(second, first);
  store.cut.add(second);
  t.equal(await all.get(second)?.ended, "lost");
  t.equal(leading.size, 0, "the old leader has stopped before the lease lapses");
  all.delete(second);
  const [third] = [...all.values()];
  await third?.started;
  t.equal(store.transitions(), 2);
  third?.stop.abort();
  t.equal(await third?.ended, "stopped");
  t.equal(store.holder(), "");
});

t.test("a leader whose renewal gets no response steps down before another leads", async (t) => {
  const store = leaseStore();
  const leading = new Set<string>();
  const first = candidate(store, "first", leading, 1);
  await first.started;
  const second = candidate(store, "second", leading, 2);
  t.teardown(() => second.stop.abort());
  store.unresponsive.add("first");
  await second.started;
  t.strictSame([...leading], ["second"]);
  t.equal(await first.ended, "lost");
});

t.test("a candidate whose win is reported after another has taken the lease does not lead", async (t) => {
  const store = leaseStore();
  const written = Promise.withResolvers<void>();
  const result = Promise.withResolvers<void>();
  const retried = Promise.withResolvers<void>();
  const direct = store.clientOf("late");
  const late: KubeClient = {
    ...direct,
    get: (ref, key) => {
      if (store.holder() === "other") retried.resolve();
      return direct.get(ref, key);
    },
    create: async (ref, object) => {
      const created = await direct.create(ref, object);
      written.resolve();
      await result.promise;
      return created;
    },
  };
  const first = candidate({ ...store, clientOf: () => late }, "late", new Set(), 1);
  await written.promise;
  const other = candidate(store, "other", new Set(), 2);
  t.teardown(() => [first, other].forEach(({ stop }) => stop.abort()));
  await other.started;
  result.resolve();
  t.equal(await Promise.race([first.started.then(() => "leads"), retried.promise.then(() => "asks")]), "asks");
});

t.test("a standby takes a released Lease without polling", async (t) => {
  const store = leaseStore();
  const first = candidate(store, "server-1_uuid", new Set(), 1);
  await first.started;
  const second = candidate(store, "server-2_uuid", new Set(), 2);
  t.teardown(() => [first, second].forEach(({ stop }) => stop.abort()));
  await store.time.sleep(5);
  const releasedAtMs = store.time.clock.monotonicMs();
  first.stop.abort();
  await second.started;
  t.equal(store.time.clock.monotonicMs(), releasedAtMs);
  t.equal(store.holder(), "server-2_uuid");
});

t.test("a leader survives one stuck renewal, and reads only while that is overdue", async (t) => {
  const store = leaseStore();
  const direct = store.clientOf("leader");
  const renewed = Promise.withResolvers<string>();
  const requests: string[] = [];
  const client: KubeClient = {
    ...direct,
    get: (ref, key) => {
      requests.push("get");
      return direct.get(ref, key);
    },
    update: async (ref, object, options) => {
      requests.push("update");
      const updates = requests.filter((verb) => verb === "update").length;
      if (updates === 1) await store.time.sleep(60_000, { signal: options?.signal });
      if (updates === 3) renewed.resolve("renewed");
      return direct.update(ref, object);
    },
  };
  const leader = candidate({ ...store, clientOf: () => client }, "leader", new Set(), 1, 4);
  t.teardown(() => leader.stop.abort());
  t.equal(await Promise.race([renewed.promise, leader.ended]), "renewed");
  t.strictSame(requests, ["get", "update", "get", "update", "update"]);
});

t.test("a leader that finds another holder steps down at its next renewal", async (t) => {
  const store = leaseStore();
  const leader = candidate(store, "leader", new Set(), 1, 100);
  await leader.started;
  const other = store.clientOf("other");
  const lease = await other.get<Lease>(resourceRefs.leases, { name: "test" });
  await other.update(resourceRefs.leases, { ...lease, spec: { ...lease.spec, holderIdentity: "other" } });
  t.equal(await leader.ended, "lost");
  t.equal(store.holder(), "other");
});

t.test("a standby does not read the Lease while its watch shows renewals", async (t) => {
  const store = leaseStore();
  const holder = store.clientOf("holder");
  let lease = await holder.create<Lease>(resourceRefs.leases, { spec: { holderIdentity: "holder" } });
  const standby = candidate(store, "standby", new Set(), 1);
  t.teardown(() => standby.stop.abort());
  for (let renewal = 0; renewal < 20; renewal++) {
    await store.time.sleep(20);
    lease = await holder.update<Lease>(resourceRefs.leases, lease);
  }
  t.equal(store.reads(), 1);
  await standby.started;
  t.equal(store.transitions(), 1, "it takes over once the renewals stop");
});
