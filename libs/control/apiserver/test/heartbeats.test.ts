import t from "tap";
import { heartbeatPeriodMs, heartbeatsContentType } from "@triarch/apimachinery";
import { seededRng, systemClock } from "@triarch/base";
import { createKubeClient } from "@triarch/client";
import { systemPlatform } from "@triarch/platform";
import { silentLogger, type Logger } from "@triarch/telemetry";
import { request, Agent } from "undici";
import { FakeClock, waitFor } from "@triarch/test-support";
import { HeartbeatStreams, subscribersMax } from "../src/handlers/heartbeats.ts";
import { startTestServer, testCa, token } from "./support/test-server.ts";

function subscriber(streams: HeartbeatStreams) {
  const disconnect = new AbortController();
  const state = { heartbeats: 0, ended: false, isReading: true, disconnect };
  streams.subscribe()!.run({
    write: () => {
      state.heartbeats += 1;
      return state.isReading;
    },
    end: () => void (state.ended = true),
    onDrained: () => undefined,
    abort: () => undefined,
    signal: disconnect.signal,
  });
  return state;
}

t.test("a stream ends when its client leaves or stops reading, or the server is no longer ready", async (t) => {
  const clock = new FakeClock(0);
  let problem: string | undefined = undefined;
  const streams = new HeartbeatStreams(systemPlatform, [{ name: "etcd", check: () => problem }], clock, clock);
  const [steady, leaving, stalled] = [subscriber(streams), subscriber(streams), subscriber(streams)];
  clock.advance(heartbeatPeriodMs);
  leaving.disconnect.abort();
  stalled.isReading = false;
  clock.advance(heartbeatPeriodMs);
  clock.advance(heartbeatPeriodMs);
  t.match(
    [steady, leaving, stalled],
    [
      { heartbeats: 3, ended: false },
      { heartbeats: 1, ended: true },
      { heartbeats: 2, ended: true },
    ],
  );
  problem = "no quorum";
  clock.advance(heartbeatPeriodMs);
  t.match(steady, { heartbeats: 3, ended: true });
  t.equal(streams.subscribe(), undefined);
  t.equal(clock.pendingTimers, 0);
});

t.test("heartbeats fall on multiples of the period, and a clock that jumps delays none", async (t) => {
  const clock = new FakeClock(1_000 * heartbeatPeriodMs + 100);
  const client = subscriber(new HeartbeatStreams(systemPlatform, [], clock, clock));
  const nextGapMs = (): number => {
    const before = client.heartbeats;
    for (let gapMs = 1; gapMs < 10 * heartbeatPeriodMs; gapMs++) {
      clock.advance(1);
      if (client.heartbeats > before) return gapMs;
    }
    return Infinity;
  };
  t.same([nextGapMs(), nextGapMs()], [heartbeatPeriodMs - 100, heartbeatPeriodMs]);
  clock.stepWallClock(-1);
  t.same([nextGapMs(), nextGapMs()], [heartbeatPeriodMs, heartbeatPeriodMs + 1], "after a timer that fired early");
  clock.stepWallClock(-500 * heartbeatPeriodMs - 200);
  t.same([nextGapMs(), nextGapMs(), nextGapMs()], [heartbeatPeriodMs, 200, heartbeatPeriodMs]);
});

t.test("the number of subscribers is bounded", async (t) => {
  const streams = new HeartbeatStreams(systemPlatform, [], new FakeClock());
  const all = Array.from({ length: subscribersMax }, () => subscriber(streams));
  t.equal(streams.subscribe(), undefined);
  all[0]!.disconnect.abort();
  t.ok(streams.subscribe());
});

t.test("only an authenticated client gets a stream", async (t) => {
  const server = await startTestServer();
  const dispatcher = new Agent({ connect: { ca: testCa.certificatePem } });
  t.teardown(async () => {
    await dispatcher.destroy();
    await server.close();
  });
  const url = `${server.url}/readyz?heartbeats`;
  t.equal(await (await request(url, { dispatcher })).body.text(), "ok");
  const { headers, body } = await request(url, { dispatcher, headers: { authorization: `Bearer ${token}` } });
  t.equal(headers["content-type"], heartbeatsContentType);
  t.equal(String((await body[Symbol.asyncIterator]().next()).value), "\n");
});

t.test("a subscribed client learns that its server is stopping", async (t) => {
  const urls: unknown[] = [];
  const logger = { ...silentLogger, debug: (fields: { url?: string }) => void urls.push(fields.url) } as Logger;
  const server = await startTestServer({ logger });
  t.teardown(() => server.close());
  const access = { servers: [server.url], caPem: testCa.certificatePem, token, insecureSkipTlsVerify: false };
  const client = createKubeClient(
    { access, clock: systemClock, rng: seededRng(1), userAgent: "t", heartbeats: true },
    { platform: systemPlatform },
  );
  t.teardown(() => client.close());
  const events: string[] = [];
  client.onServerEvent(({ kind }) => events.push(kind));
  await client.raw({ method: "GET", path: "/version" });
  await waitFor(() => urls.includes("/readyz?heartbeats"), { what: "a subscription" });
  await server.close();
  t.strictSame(events, ["unhealthy"]);
});
