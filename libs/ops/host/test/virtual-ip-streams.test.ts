import { EventEmitter, once } from "node:events";
import type { ServerResponse } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import t, { type Test } from "tap";
import { createCa, issueCertificate } from "@triarch/pki";
import { systemPlatform, type PlatformTimer } from "@triarch/platform";
import { reportsContentType } from "../src/peers/virtual-ip-probe.ts";
import { Poller } from "../src/virtual-ip/polling.ts";
import { ReportStreams, reportsPerStream, subscribersMax } from "../src/virtual-ip/report-streams.ts";

const validity = { nowMs: Date.now(), validityDays: 1 };
const ca = await createCa({ commonName: "ca", ...validity });
const pair = await issueCertificate(ca, { commonName: "server", usages: ["server"], ...validity });

async function serve(t: Test, respond: (response: ServerResponse) => void) {
  const state = { requests: 0, ca: ca.certificatePem };
  const server = createServer({ cert: pair.certificatePem, key: pair.keyPem }, (_request, response) => {
    state.requests += 1;
    respond(response);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => server.close().closeAllConnections());
  const timeout = { refreshes: 0, fire: (): void => undefined };
  const after = (_delayMs: number, run: () => void): PlatformTimer => {
    timeout.fire = run;
    const timer = systemPlatform.timers.after(0, () => undefined);
    return Object.assign(timer, { refresh: () => (timeout.refreshes++, timer) });
  };
  const follow = () => {
    const events = new EventEmitter();
    const poller = new Poller(
      { ...systemPlatform, timers: { ...systemPlatform.timers, after } },
      {
        url: `https://127.0.0.1:${(server.address() as AddressInfo).port}/`,
        streamType: reportsContentType,
        checkServerIdentity: () => undefined,
        tls: async () => ({ ca: state.ca }),
        onResponse: (response) => events.emit("response", response?.body),
        onStream: (event) => events.emit(event),
      },
    );
    t.teardown(() => poller.reset());
    const next = async (event: "response" | "ended", cause: () => unknown = () => poller.poll()): Promise<unknown> => {
      const emitted = once(events, event);
      cause();
      return (await emitted)[0];
    };
    return { poller, next };
  };
  return { state, timeout, follow };
}

t.test("one request brings all reports, until the stream is old, silent or has outdated credentials", async (t) => {
  let held = "";
  const streams = new ReportStreams(() => ({ held }));
  const { state, timeout, follow } = await serve(t, (response) => streams.subscribe(response));
  const { poller, next } = follow();
  t.equal(await next("response"), '{"held":""}');
  for (held of ["a", "b"]) {
    poller.poll();
    t.equal(await next("response", () => streams.publish()), `{"held":"${held}"}`);
  }
  t.same([state.requests, timeout.refreshes], [1, 3]);
  const causes = [
    () => Array.from({ length: reportsPerStream }, () => streams.publish()),
    () => timeout.fire(),
    () => streams.endAll(),
    () => {
      state.ca += "\n";
      for (let i = 0; i < 5; i++) poller.poll();
    },
  ];
  for (const cause of causes) {
    await next("ended", cause);
    t.equal(await next("response"), '{"held":"b"}');
  }
  t.equal(state.requests, 1 + causes.length);
});

t.test("a client beyond the limit of subscribers gets one report", async (t) => {
  const streams = new ReportStreams(() => ({}));
  const { follow } = await serve(t, (response) => streams.subscribe(response));
  for (let i = 0; i < subscribersMax; i++) await follow().next("response");
  const { next } = follow();
  t.same(await Promise.all([next("response"), next("ended")]), ["{}", undefined]);
});

t.test("only the last whole line counts, and an endless one ends the stream", async (t) => {
  let open: ServerResponse | undefined;
  const { follow } = await serve(t, (response) => {
    open = response.writeHead(200, { "content-type": reportsContentType });
    open.write("old\nnew\nnew");
  });
  const { next } = follow();
  t.equal(await next("response"), "new");
  t.equal(await next("response", () => open?.write("est\n")), "newest");
  await next("ended", () => open?.write("x".repeat(70_000)));
});
