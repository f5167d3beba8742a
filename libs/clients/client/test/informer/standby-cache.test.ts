import { once } from "node:events";
import { setImmediate as turn } from "node:timers/promises";
import t from "tap";
import { caughtUpAnnotation, type ConfigMap } from "@triarch/apimachinery";
import { seededRng, systemClock, systemTimers } from "@triarch/base";
import { createInformer, type KubeClient, resourceRefs, StandbyCache, type WatchOptions } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";

/** A server with a history, and timers that the test fires. */
function world() {
  const history: { type: string; object: ConfigMap }[] = [];
  const server = { lists: 0, catchUps: 0, fault: "" as "" | "old release" | "compacted" | "reset" | "half-open" };
  const write = (type: string, name: string) =>
    history.push({ type, object: { metadata: { name, resourceVersion: String(history.length + 1) }, data: {} } });
  const client = {
    list: async () => {
      server.lists += 1;
      const latest = new Map(history.map((event) => [event.object.metadata?.name, event]));
      const items = [...latest.values()].filter(({ type }) => type !== "DELETED").map(({ object }) => object);
      return { metadata: { resourceVersion: String(history.length) }, items };
    },
    watch: async function* (_: unknown, { catchUp, resourceVersion, signal }: WatchOptions) {
      if (!catchUp) return void (await once(signal!, "abort"));
      server.catchUps += 1;
      if (server.fault === "half-open") await once(signal!, "abort");
      signal?.throwIfAborted();
      if (server.fault === "compacted") yield { type: "ERROR", object: { code: 410 } };
      if (server.fault === "reset") throw new Error("connection reset");
      yield* history.slice(Number(resourceVersion));
      const annotations = server.fault === "old release" ? {} : { [caughtUpAnnotation]: "true" };
      yield { type: "BOOKMARK", object: { metadata: { resourceVersion: String(history.length), annotations } } };
    },
  } as unknown as KubeClient;
  const pending = new Map<() => void, number>();
  const after = (ms: number, run: () => void) => {
    pending.set(run, ms);
    return { cancel: () => void pending.delete(run) };
  };
  /** @returns the delay of the only pending timer */
  const fire = async () => {
    await turn();
    t.equal(pending.size, 1);
    const [run, ms] = [...pending][0]!;
    pending.delete(run);
    run();
    await turn();
    return ms;
  };
  const source = {
    client,
    ref: resourceRefs.configMaps,
    transform: ({ data: _, ...rest }: ConfigMap): ConfigMap => rest,
  };
  const standby = new StandbyCache<ConfigMap>({ ...source, timers: { ...systemTimers, after } });
  /** @returns what an informer holds when it has synced */
  const lead = async () => {
    const stop = new AbortController();
    const informer = createInformer({ ...source, clock: systemClock, rng: seededRng(1), standby }, { platform });
    await informer.start(stop.signal);
    stop.abort();
    return informer.lister.list();
  };
  return { server, write, standby, pending, fire, lead };
}

const cached = (name: string, revision: number) => ({ metadata: { name, resourceVersion: String(revision) } });

t.test("a new leader has the former one's last writes, without a list", async (t) => {
  const { server, write, standby, pending, lead } = world();
  write("ADDED", "a");
  write("ADDED", "b");
  standby.keep();
  await turn();
  write("MODIFIED", "a");
  write("DELETED", "b");
  write("ADDED", "c");
  t.strictSame(await lead(), [cached("a", 3), cached("c", 5)]);
  t.equal(server.lists, 1);
  t.equal(pending.size, 0, "the standby's refreshes have ended");
});

t.test("a refresh that began before the takeover is not taken for the present", async (t) => {
  const { write, standby, lead } = world();
  standby.keep();
  write("ADDED", "late");
  t.strictSame(await lead(), [cached("late", 1)]);
});

for (const fault of ["old release", "compacted", "reset", "half-open"] as const) {
  t.test(`a cache that cannot be shown to be current is replaced by a list: ${fault}`, async (t) => {
    const { server, write, standby, fire, lead } = world();
    standby.keep();
    await turn();
    write("ADDED", "a");
    server.fault = fault;
    const leading = lead();
    if (fault === "half-open") await fire();
    t.strictSame(await leading, [cached("a", 1)]);
    t.equal(server.lists, 2);
  });
}

t.test("refreshes become rare while nothing changes, and end with the role", async (t) => {
  const { server, write, standby, pending, fire, lead } = world();
  standby.keep();
  t.strictSame([await fire(), await fire(), await fire(), await fire()], [20_000, 40_000, 80_000, 120_000]);
  write("ADDED", "a");
  t.strictSame([await fire(), await fire()], [120_000, 10_000]);
  t.equal(server.lists, 1);
  standby.drop();
  t.equal(pending.size, 0);
  t.strictSame(await lead(), [cached("a", 1)]);
  t.equal(server.lists, 2, "the objects were dropped");
});
