import { once } from "node:events";
import t, { type Test } from "tap";
import { seededRng, systemClock, type Clock } from "@triarch/base";
import { createKubeClient, resourceRefs, type KubeClient } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { FakeClock, waitFor } from "@triarch/test-support";
import { backoffMs, RetryBudget } from "../src/retry-policy.ts";
import { fakeServer, json, skippingClock, type FakeServer } from "./support.ts";

const { pods, leases } = resourceRefs;
const key = { namespace: "default", name: "a" };
const pod = { metadata: key };

const serve: FakeServer["handle"] = (request, response) => {
  if (request.url?.includes("watch=true")) response.write(`${JSON.stringify({ type: "ADDED", object: pod })}\n`);
  else json(response, 200, pod);
};

/** The client knows only `first` until `addSecond`, so a test knows where its work runs. */
async function cluster(t: Test, options: { requestTimeoutMs?: number; clock?: Clock } = {}) {
  const [first, second] = await Promise.all([fakeServer(serve), fakeServer(serve)]);
  const access = { servers: [first.url], insecureSkipTlsVerify: false };
  const client = createKubeClient(
    { access, clock: systemClock, rng: seededRng(1), userAgent: "test", ...options },
    { platform },
  );
  t.teardown(() => Promise.all([client.close(), first.kill(), second.kill()]));
  return { client, first, second, addSecond: () => client.setServers([first.url, second.url]) };
}

async function openWatch(client: KubeClient): Promise<AsyncIterator<unknown>> {
  const events = client.watch(pods, {})[Symbol.asyncIterator]();
  await events.next();
  return events;
}

for (const fault of ["hung", "noQuorum"] as const) {
  t.test(`${fault}: reads and watches leave the server, and a create is not repeated`, async (t) => {
    const { client, first, second, addSecond } = await cluster(t);
    const watch = await openWatch(client);
    first.handle = () => undefined;
    const read = client.get(pods, key);
    const create = client.create(pods, pod).catch((error: unknown) => error);
    await waitFor(() => first.seen.length === 3);
    addSecond();
    first.fault = fault;
    t.same(await read, pod);
    await t.rejects(watch.next(), /watch was interrupted/);
    t.match(await create, { name: "TransportError", notSent: false });
    t.notMatch(second.seen.join(), /POST/);
    t.match(client.servers()[0], { healthy: false });
  });
}

t.test("a request waits for the only server through an election", async (t) => {
  const { client, first } = await cluster(t);
  first.fault = "noQuorum";
  first.handle = (request, response) => void waitFor(() => first.probes >= 2).then(() => serve(request, response));
  t.same(await client.get(pods, key), pod);
  t.equal(first.seen.length, 1);
});

t.test("600 watches do not starve a request", async (t) => {
  const { client } = await cluster(t);
  for (let count = 0; count < 600; count++) await openWatch(client);
  t.same(await client.get(pods, key), pod);
});

t.test("leaving a watch closes its connection", async (t) => {
  const { client, first } = await cluster(t);
  const closed = Promise.withResolvers<unknown>();
  first.handle = (request, response) => {
    closed.resolve(once(response, "close"));
    serve(request, response);
  };
  await (await openWatch(client)).return?.();
  await t.resolves(closed.promise);
});

t.test("with every connection busy, Leases work, and an aborted queued request is never sent", async (t) => {
  const { client, first } = await cluster(t);
  const held: (() => void)[] = [];
  first.handle = (request, response) => held.push(() => serve(request, response));
  const reads = Promise.all(Array.from({ length: 64 }, () => client.get(pods, key)));
  await waitFor(() => held.length === 64);
  first.handle = serve;
  t.same(await client.get(leases, key), pod);
  await t.rejects(client.raw({ method: "POST", path: "/queued", signal: AbortSignal.timeout(20) }), {
    name: "TransportError",
    notSent: true,
  });
  for (const respond of held) respond();
  await reads;
  await client.get(pods, key);
  t.notOk(first.seen.includes("POST /queued"));
});

t.test("the deadline ends queued requests and watches that get no headers", async (t) => {
  const { client, first } = await cluster(t, { requestTimeoutMs: 200 });
  first.handle = () => undefined;
  const calls = [openWatch(client), ...Array.from({ length: 100 }, () => client.get(pods, key))];
  const errors = await Promise.all(calls.map((call) => call.then(() => "succeeded", String)));
  t.same(
    errors.filter((error) => !error.includes("no response in 0.2 s")),
    [],
  );
});

t.test("a rejected write is not sent again just before its deadline, so its outcome stays known", async (t) => {
  const clock = skippingClock();
  const { client, first } = await cluster(t, { clock, requestTimeoutMs: 60_000 });
  first.handle = (_request, response) => {
    first.handle = () => undefined;
    clock.skip(deadlineMs - clock.monotonicMs() - 80);
    json(response, 503, { message: "draining" }, { "retry-after": "0" });
  };
  const created = client.create(pods, pod);
  const deadlineMs = clock.monotonicMs() + 60_000;
  await t.rejects(created, { notSent: true, message: /no response in 60 s; .*draining/ });
  t.equal(first.seen.length, 1);
});

t.test("a patch or delete is repeated only with a precondition", async (t) => {
  const { client, first } = await cluster(t);
  const breakNextRequest = (): KubeClient => {
    first.handle = (request) => {
      first.handle = serve;
      request.socket.resetAndDestroy();
    };
    return client;
  };
  await t.rejects(breakNextRequest().patch(pods, key, { spec: {} }, { type: "merge" }), {
    name: "TransportError",
    notSent: false,
  });
  await t.rejects(breakNextRequest().delete(pods, key), { name: "TransportError", notSent: false });
  await t.resolves(breakNextRequest().patch(pods, key, { metadata: { resourceVersion: "7" } }, { type: "merge" }));
  await t.resolves(breakNextRequest().delete(pods, key, { preconditions: { uid: "u" } }));
});

t.test("the retry budget and the back-off are bounded", async (t) => {
  const clock = new FakeClock();
  const budget = new RetryBudget(clock);
  const spendAll = (): number => Array.from({ length: 1_000 }).filter(() => budget.trySpend()).length;
  t.equal(spendAll(), 200);
  clock.advance(1_000);
  t.equal(spendAll(), 10);
  budget.succeeded({ wasRetry: true });
  t.equal(spendAll(), 1);
  const rng = seededRng(1);
  const waitsMs = Array.from({ length: 50 }, (_, round) => backoffMs(round, 0, rng));
  t.ok(waitsMs.every((waitMs) => waitMs >= 10 && waitMs <= 750));
  t.equal(new Set(waitsMs).size, 50, "jittered");
});

t.test("a write that may have been applied is sent once", async (t) => {
  const failures: Record<string, FakeServer["handle"]> = {
    reset: (request) => request.socket.resetAndDestroy(),
    close: (request) => request.socket.end(),
    429: (_request, response) => json(response, 429, {}),
    503: (_request, response) => json(response, 503, {}),
    504: (_request, response) => json(response, 504, {}),
  };
  const at = (resourceVersion: string) => ({ metadata: { ...key, resourceVersion } });
  const writes: Record<string, (client: KubeClient) => Promise<unknown>> = {
    create: (client) => client.create(pods, pod),
    update: (client) => client.update(pods, pod),
    "update at an empty version": (client) => client.update(pods, at("")),
    "update at version 0": (client) => client.update(pods, at("0")),
    "patch at version 0": (client) => client.patch(pods, key, at("0"), { type: "merge" }),
  };
  for (const [failure, handle] of Object.entries(failures)) {
    for (const [name, write] of Object.entries(writes)) {
      const { client, first } = await cluster(t, { requestTimeoutMs: 5_000 });
      first.handle = handle;
      await t.rejects(write(client));
      t.equal(first.seen.length, 1, `${name}, ${failure}`);
    }
  }
});
