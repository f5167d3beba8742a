// Early takeover from a fenced holder whose server is lost.
import { EventEmitter, once } from "node:events";
import t, { type Test } from "tap";
import { seededRng } from "@triarch/base";
import { runLeaderElection, type Fencing } from "@triarch/client";
import { leaseStore } from "./lease-store.ts";

/** A candidate with Kubernetes' timings, on the server of its own name. Without `health` it is of an earlier release. */
function fencedCandidate(
  store: ReturnType<typeof leaseStore>,
  identity: string,
  health?: EventEmitter,
  servers = ["a", "b"],
) {
  const [client, stop, started] = [store.clientOf(identity), new AbortController(), Promise.withResolvers<void>()];
  const lost = new Set<string>();
  const state = { isLeading: false, token: "", isSuccessor: false, holders: [] as string[] };
  health?.on("lost", (server: string) => lost.add(server));
  health?.on("back", (server: string) => lost.delete(server));
  const fencing: Fencing | undefined = health && {
    server: identity,
    client,
    onToken: (token) => (state.token = token),
    servers: () => servers.map((url) => ({ url, healthy: !lost.has(url) })),
    onServerEvent: (handler) => {
      health.on("lost", (url: string) => handler({ kind: "unhealthy", url }));
      health.on("back", (url: string) => handler({ kind: "healthy", url }));
    },
  };
  const lead = async (signal: AbortSignal): Promise<void> => {
    state.isLeading = true;
    started.resolve();
    await once(signal, "abort");
  };
  const options = { client, name: "test", identity, clock: store.time.clock, rng: seededRng(1), fencing, lead };
  const onSuccessor = (isSuccessor: boolean) => void (state.isSuccessor = isSuccessor);
  const onNewLeader = (holder: string) => void state.holders.push(holder);
  const ended = runLeaderElection({ ...options, onSuccessor, onNewLeader }, stop.signal, store.time);
  const close = (): Promise<unknown> => {
    stop.abort();
    return ended;
  };
  return { state, lost, started: started.promise, ended, close };
}

async function afterServerLoss(t: Test, holder: { readonly isFenced: boolean; readonly isAlive: boolean }) {
  const [store, health] = [leaseStore(), new EventEmitter()];
  const a = fencedCandidate(store, "a", holder.isFenced ? health : undefined);
  await a.started;
  const b = fencedCandidate(store, "b", health);
  t.teardown(() => Promise.all([a.close(), b.close()]));
  await store.time.sleep(50);
  if (!holder.isAlive) store.cut.add("a");
  health.emit("lost", "a");
  return { store, a, b };
}

t.test("a standby takes over from a fenced holder whose server is lost, before the Lease expires", async (t) => {
  const { store, a, b } = await afterServerLoss(t, { isFenced: true, isAlive: false });
  t.equal(await Promise.race([b.started.then(() => "took over"), a.ended]), "took over");
  t.match(b.state.token, /^kube-system\/test\/.*\/b$/);
  store.cut.clear();
  t.equal(await a.ended, "lost");
});

t.test("a replaced holder whose renewal is lost learns of its successor from a read", async (t) => {
  const [store, health] = [leaseStore(), new EventEmitter()];
  const a = fencedCandidate(store, "a", health);
  await a.started;
  const b = fencedCandidate(store, "b", health);
  t.teardown(() => Promise.all([a.close(), b.close()]));
  store.losingWrites.add("a");
  health.emit("lost", "a");
  t.equal(await a.ended, "lost");
  t.strictSame(a.state.holders, ["a", "b"]);
});

t.test("it does not displace a holder that still renews, or one that is not fenced", async (t) => {
  const holderLater = async (holder: { isFenced: boolean; isAlive: boolean }) => {
    const { store } = await afterServerLoss(t, holder);
    await store.time.sleep(3_000);
    return store.holder();
  };
  const renewing = holderLater({ isFenced: true, isAlive: true });
  const unfenced = holderLater({ isFenced: false, isAlive: false });
  t.strictSame(await Promise.all([renewing, unfenced]), ["a", "a"]);
});

t.test("a holder keeps the Lease when a standby learns later that its server is back", async (t) => {
  const holderAfterReturn = async (lostToHolder: string[]) => {
    const [store, servers] = [leaseStore(), ["a", "b", "c"]];
    const [ofHolder, ofStandby] = [new EventEmitter(), new EventEmitter()];
    const a = fencedCandidate(store, "a", ofHolder, servers);
    await a.started;
    const b = fencedCandidate(store, "b", ofStandby, servers);
    t.teardown(() => Promise.all([a.close(), b.close()]));
    while (!b.state.isSuccessor) await store.time.sleep(10);
    for (const server of lostToHolder) ofHolder.emit("lost", server);
    ofStandby.emit("lost", "a");
    for (const server of lostToHolder) ofHolder.emit("back", server);
    // The longest back-off between the standby's probes.
    await store.time.sleep(3_000);
    return store.holder();
  };
  t.strictSame(await Promise.all([holderAfterReturn(["a"]), holderAfterReturn(["b", "c", "a"])]), ["a", "a"]);
});

/** "b" leads. The standby of "a" starts first, and so is the first to see every change. */
async function threeCandidates(t: Test, onlyOf = ["a", "c"]) {
  const [store, health, servers] = [leaseStore(), new EventEmitter(), ["c", "a", "b"]];
  const b = fencedCandidate(store, "b", health, servers);
  await b.started;
  const standbys = onlyOf.map((name) => fencedCandidate(store, name, health, servers));
  t.teardown(() => Promise.all([b, ...standbys].map(({ close }) => close())));
  await store.time.sleep(50);
  const nextHolder = () => Promise.race(standbys.map(({ started }) => started)).then(store.holder);
  return { store, health, b, standbys, nextHolder };
}

t.test("the standby of the next server is the successor, and takes over first", async (t) => {
  const released = await threeCandidates(t);
  t.strictSame(
    released.standbys.map(({ state }) => state.isSuccessor),
    [false, true],
  );
  await released.b.close();
  t.equal(await released.nextHolder(), "c");

  const lost = await threeCandidates(t);
  lost.store.cut.add("b");
  lost.health.emit("lost", "b");
  t.equal(await lost.nextHolder(), "c");
});

t.test("another standby takes over when the successor does not", async (t) => {
  const released = await threeCandidates(t, ["a"]);
  await released.b.close();
  t.equal(await released.nextHolder(), "a");

  const lost = await threeCandidates(t, ["a"]);
  lost.store.cut.add("b");
  lost.health.emit("lost", "b");
  t.equal(await lost.nextHolder(), "a");
});

t.test("the time without a quorum does not count against a holder", async (t) => {
  const { store, health, standbys } = await threeCandidates(t, ["c"]);
  store.cut.add("b").add("c");
  health.emit("lost", "b");
  await store.time.sleep(1_500);
  const reads = store.reads();
  store.cut.delete("c");
  await standbys[0]?.started;
  t.ok(store.reads() > reads + 1, "the first read that succeeds only starts the wait");
});

t.test("while most servers look lost, a standby waits longer for the holder", async (t) => {
  const { store, health, nextHolder } = await threeCandidates(t, ["c"]);
  store.cut.add("b");
  const lostAtMs = store.time.clock.monotonicMs();
  for (const server of ["a", "b"]) health.emit("lost", server);
  t.equal(await nextHolder(), "c");
  t.ok(store.time.clock.monotonicMs() - lostAtMs >= 2_000, "not before the longer wait is over");
});

t.test("a holder keeps the Lease when it briefly suspects the remaining servers too", async (t) => {
  const [store, servers] = [leaseStore(), ["a", "b", "c"]];
  const [ofHolder, ofStandby] = [new EventEmitter(), new EventEmitter()];
  const a = fencedCandidate(store, "a", ofHolder, servers);
  await a.started;
  const b = fencedCandidate(store, "b", ofStandby, servers);
  t.teardown(() => Promise.all([a.close(), b.close()]));
  await store.time.sleep(50);
  for (const server of ["b", "c", "a"]) ofHolder.emit("lost", server);
  ofStandby.emit("lost", "a");
  await store.time.sleep(100);
  // A suspicion ends without an event.
  for (const server of ["b", "c"]) a.lost.delete(server);
  await store.time.sleep(3_000);
  t.equal(store.holder(), "a");
});

/** "b" has renewed once since its server was lost. */
async function afterOutlivedServer(t: Test) {
  const candidates = await threeCandidates(t, ["c"]);
  const { store, health, nextHolder } = candidates;
  health.emit("lost", "b");
  await store.time.sleep(50);
  const takeoverMs = async () => {
    const startedMs = store.time.clock.monotonicMs();
    store.cut.add("b");
    health.emit("lost", "b");
    await nextHolder();
    return store.time.clock.monotonicMs() - startedMs;
  };
  return { ...candidates, takeoverMs };
}

t.test("a holder that has outlived its server keeps the Lease when only its own requests stall", async (t) => {
  const holderAfterStall = async (alsoSuspected: string[]) => {
    const { store, health } = await afterOutlivedServer(t);
    store.cut.add("b");
    for (const server of alsoSuspected) health.emit("lost", server);
    for (const server of alsoSuspected) health.emit("back", server);
    await store.time.sleep(3_000);
    store.cut.clear();
    await store.time.sleep(6_000);
    return store.holder();
  };
  t.strictSame([await holderAfterStall([]), await holderAfterStall(["a", "c"])], ["b", "b"]);
});

t.test("if that holder is lost later, it is still replaced before its Lease expires", async (t) => {
  const { takeoverMs } = await afterOutlivedServer(t);
  t.equal(Math.round((await takeoverMs()) / 1_000), 5);
});

t.test("having outlived one loss does not delay the takeover after the next", async (t) => {
  const { store, health, takeoverMs } = await afterOutlivedServer(t);
  t.equal(store.annotations()["triarch.dev/outlived-server"], "b");
  store.cut.add("b");
  health.emit("back", "b");
  t.ok((await takeoverMs()) < 1_000);
  t.notOk("triarch.dev/outlived-server" in store.annotations());
});

/** "b" leads and is well. The machine of "c" was unplugged, and its probes of "b" succeed later than the others. */
async function afterOwnReturn(t: Test, standby: { readonly startsUnplugged: boolean; readonly awayMs: number }) {
  const [store, ofStandby, servers] = [leaseStore(), new EventEmitter(), ["a", "b", "c"]];
  const b = fencedCandidate(store, "b", new EventEmitter(), servers);
  await b.started;
  if (standby.startsUnplugged) store.unplugged.add("c");
  const c = fencedCandidate(store, "c", ofStandby, servers);
  t.teardown(() => Promise.all([b.close(), c.close()]));
  await store.time.sleep(50);
  store.unplugged.add("c");
  for (const server of servers) ofStandby.emit("lost", server);
  await store.time.sleep(standby.awayMs);
  store.unplugged.clear();
  for (const server of ["a", "c"]) ofStandby.emit("back", server);
  return { store, ofStandby, c };
}

t.test("a standby that was unplugged does not displace the holder while its probes catch up", async (t) => {
  for (const startsUnplugged of [false, true]) {
    for (const awayMs of [3_500, 30_000, 30_700, 31_400]) {
      const { store } = await afterOwnReturn(t, { startsUnplugged, awayMs });
      await store.time.sleep(6_000);
      t.equal(store.holder(), "b", `${startsUnplugged ? "a new" : "a running"} standby, after ${awayMs} ms`);
    }
  }
});

t.test("that standby still replaces a lost holder, and as early as any once its probes have caught up", async (t) => {
  const takeoverSeconds = async (hasCaughtUp: boolean) => {
    const { store, ofStandby, c } = await afterOwnReturn(t, { startsUnplugged: true, awayMs: 30_000 });
    await store.time.sleep(3_000);
    if (hasCaughtUp) ofStandby.emit("back", "b");
    const lostAtMs = store.time.clock.monotonicMs();
    store.cut.add("b");
    ofStandby.emit("lost", "b");
    await c.started;
    return (store.time.clock.monotonicMs() - lostAtMs) / 1_000;
  };
  t.ok((await takeoverSeconds(false)) <= 5.1);
  t.ok((await takeoverSeconds(true)) < 1);
});

t.test("a candidate whose first writes got no response still gets its token", async (t) => {
  const [store, stop] = [leaseStore(), new AbortController()];
  const direct = store.clientOf("a");
  let [token, lostResponses] = ["", 2];
  const lossy =
    (method: "create" | "update") =>
    async (...args: [never, never]) => {
      const lease: unknown = await direct[method](...args);
      return lostResponses-- > 0 ? Promise.reject(new Error("timed out")) : lease;
    };
  const update = (...args: [never, never]) =>
    token === "" ? Promise.reject(new Error("no token")) : direct.update(...args);
  const fencing = {
    server: "a",
    client: { update },
    onToken: (given: string) => (token = given),
    servers: () => [],
    onServerEvent: () => {},
  };
  const client = { ...direct, create: lossy("create"), update: lossy("update") };
  const options = { client, fencing, name: "test", identity: "a", clock: store.time.clock, rng: seededRng(1) };
  const ended = runLeaderElection(
    { ...options, lead: () => once(stop.signal, "abort") } as never,
    stop.signal,
    store.time,
  );
  await store.time.sleep(10_000);
  t.match(token, /\/a$/);
  stop.abort();
  t.equal(await ended, "stopped");
});
