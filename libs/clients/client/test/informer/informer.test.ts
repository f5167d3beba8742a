import t from "tap";
import { seededRng, systemClock, systemTimers } from "@triarch/base";
import type { ConfigMap, Status } from "@triarch/apimachinery";
import {
  ApiError,
  createInformer,
  createInformer as createOnPlatform,
  type InformerEvent,
  type KubeClient,
  type ListOptions,
  resourceRefs,
  type WatchEvent,
  type WatchOptions,
} from "@triarch/client";
import { systemPlatform } from "@triarch/platform";
import { createLogger } from "@triarch/telemetry";

function map(name: string, resourceVersion: string, uid = name): ConfigMap {
  return { metadata: { name, namespace: "ns", resourceVersion, uid } };
}

const expired: Status = { kind: "Status", code: 410, reason: "Expired", message: "too old" };

/** An API whose lists and watches are scripted; a watch script that ends lets the next one start. */
function scripted(lists: ConfigMap[][], watches: (WatchEvent<ConfigMap>[] | Error)[]) {
  const watchedFrom: (string | undefined)[] = [];
  const finished = Promise.withResolvers<void>();
  const client = {
    list: async (_: unknown, options: ListOptions) => {
      const items = lists.length > 1 ? lists.shift() : lists[0];
      const half = options.continue === undefined && (items?.length ?? 0) > 2;
      if (half) lists.unshift(items?.slice(2) ?? []);
      return {
        metadata: { resourceVersion: "10", ...(half ? { continue: "c" } : {}) },
        items: half ? items?.slice(0, 2) : items,
      };
    },
    watch: async function* (_: unknown, options: WatchOptions) {
      watchedFrom.push(options.resourceVersion);
      const script = watches.shift();
      if (script === undefined) {
        finished.resolve();
        await new Promise((resolve) => options.signal?.addEventListener("abort", resolve));
      } else if (script instanceof Error) throw script;
      else yield* script;
    },
  } as unknown as KubeClient;
  return { client, watchedFrom, finished: finished.promise };
}

async function run(api: ReturnType<typeof scripted>, t: { teardown(fn: () => void): void }, timers = systemTimers) {
  const stop = new AbortController();
  t.teardown(() => stop.abort());
  const events: string[] = [];
  const log: string[] = [];
  const informer = createInformer<ConfigMap>(
    {
      client: api.client,
      ref: resourceRefs.configMaps,
      clock: systemClock,
      rng: seededRng(1),
      timers,
      logger: createLogger(
        { component: "test", levels: "info", destination: { write: (line) => log.push(line) } },
        { platform: systemPlatform },
      ),
      indexers: { uid: (object) => [object.metadata?.uid ?? ""] },
    },
    { platform: systemPlatform },
  );
  informer.onChange(({ object }) => {
    if (object.metadata?.name === "poison") throw new Error("handler bug");
  });
  informer.onChange((event: InformerEvent<ConfigMap>) => {
    events.push(`${event.type} ${event.object.metadata?.name} ${event.object.metadata?.resourceVersion}`);
  });
  await informer.start(stop.signal);
  await api.finished;
  return { informer, events, log };
}

t.test("pages are joined; a broken watch resumes from the last revision, bookmarks included", async (t) => {
  const api = scripted(
    [[map("a", "1"), map("b", "2"), map("c", "3")]],
    [
      [
        { type: "MODIFIED", object: map("a", "11") },
        { type: "BOOKMARK", object: { metadata: { resourceVersion: "15" } } },
      ],
      new Error("connection reset"),
      [{ type: "DELETED", object: map("b", "16") }],
    ],
  );
  const { informer, events } = await run(api, t);
  t.same(events, ["added a 1", "added b 2", "added c 3", "updated a 11", "deleted b 16"]);
  t.same(api.watchedFrom, ["10", "15", "15", "16"]);
  t.same(informer.lister.byIndex("uid", "c").length, 1);
  t.same(informer.lister.byIndex("namespace", "ns").length, 2);
});

t.test("a 410 causes a relist, which reports a replaced object as deleted and added", async (t) => {
  const api = scripted(
    [
      [map("a", "1"), map("b", "2")],
      [map("b", "12", "other"), map("c", "13")],
    ],
    [[{ type: "ERROR", object: expired }]],
  );
  const { events } = await run(api, t);
  t.same(events.slice(2), ["deleted a 1", "deleted b 2", "added b 12", "added c 13"]);
});

t.test("a 410 response to the watch request also causes a relist", async (t) => {
  const api = scripted([[map("a", "1")], [map("a", "1"), map("z", "20")]], [new ApiError(410, expired)]);
  const { events } = await run(api, t);
  t.same(events, ["added a 1", "added z 20"]);
});

t.test("a relist after a revert finds other content under a known version", async (t) => {
  const reissued = { ...map("a", "1"), data: { history: "new" } };
  const api = scripted([[map("a", "1")], [reissued]], [new ApiError(410, { reason: "Expired" })]);
  t.match((await run(api, t)).events, ["added a 1", /^updated a/]);
});

t.test("a handler that throws is logged and does not affect the others", async (t) => {
  const { events, log } = await run(scripted([[]], [[{ type: "ADDED", object: map("poison", "11") }]]), t);
  t.same(events, ["added poison 11"]);
  t.match(log.join(), /"level":"error".*handler bug/);
});

t.test("a lasting rejection is logged as a warning and causes a relist", async (t) => {
  const rejection = new ApiError(504, { message: "Too large resource version" });
  const { events, log } = await run(scripted([[], [map("a", "1")]], [rejection, rejection, rejection]), t);
  t.same(events, ["added a 1"]);
  t.match(log[0], /"level":"warn".*Too large/);
});

t.test("a watch that outlives its timeout is reopened", async (t) => {
  const deadlines: (() => void)[] = [];
  const reopened = Promise.withResolvers<void>();
  const after = (_: number, expire: () => void) => {
    if (deadlines.push(expire) === 2) reopened.resolve();
    return { cancel: () => undefined };
  };
  const api = scripted([[]], []);
  await run(api, t, { ...systemTimers, after });
  deadlines[0]?.();
  await reopened.promise;
  t.same(api.watchedFrom, ["10", "10"]);
});

t.test("an empty list whose items are null syncs", async (t) => {
  const api = scripted([], [[{ type: "ADDED", object: map("a", "11") }]]);
  const list = () => Promise.resolve({ metadata: { resourceVersion: "10" }, items: null });
  const { events } = await run({ ...api, client: { ...api.client, list } as unknown as KubeClient }, t);
  t.strictSame(events, ["added a 11"]);
});

t.test("an optional resource is empty while it gets 404, and is listed when it is served", async (t) => {
  const notFound = new ApiError(404, { kind: "Status", code: 404, reason: "NotFound" });
  const api = scripted([[map("a", "1")]], [notFound]);
  const failures = [notFound, notFound];
  const client: KubeClient = {
    ...api.client,
    list: (ref, options) => (failures.pop() === undefined ? api.client.list(ref, options) : Promise.reject(notFound)),
  };
  const steps: string[] = [];
  const sleep = async (ms: number): Promise<void> =>
    void steps.push(`wait ${ms >= 10_000 && ms < 20_000} synced=${informer.hasSynced} served=${informer.isServed}`);
  const informer = createOnPlatform<ConfigMap>(
    { client, ref: resourceRefs.configMaps, clock: systemClock, rng: seededRng(1), optional: true },
    { platform: { ...systemPlatform, timers: { ...systemPlatform.timers, sleep } } },
  );
  informer.onChange(({ type }) => steps.push(`${type} served=${informer.isServed}`));
  const stop = new AbortController();
  t.teardown(() => stop.abort());
  await Promise.all([informer.start(stop.signal), api.finished]);
  const wait = "wait true synced=true served=false";
  t.same(steps, [wait, wait, "added served=true", "deleted served=false", wait, "added served=true"]);
});
