// What a join and `service install` verify, against servers of the test.
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo, ListenOptions } from "node:net";
import t, { type Test } from "tap";
import { hostPaths } from "@triarch/host-files";
import { systemPlatform } from "@triarch/platform";
import { socketPath } from "@triarch/supervisor";
import { requireAdvertisedServer } from "../src/join/advertised-servers.ts";
import { awaitProxy } from "../src/checks/proxy-health.ts";

const { signal } = new AbortController();
let nowMs = 0;
/** Each pause takes no time, and counts as ten seconds. */
const platform = {
  ...systemPlatform,
  clock: { ...systemPlatform.clock, monotonicMs: () => nowMs },
  timers: { ...systemPlatform.timers, sleep: async () => void (nowMs += 10_000) },
};

async function serve(t: Test, options: ListenOptions, body: () => unknown) {
  const server = createServer((_request, response) =>
    response.setHeader("content-type", "application/json").end(JSON.stringify(body())),
  ).listen(options);
  t.teardown(() => server.close().closeAllConnections());
  await once(server, "listening");
  return server;
}

t.test("a join needs one server at its advertised address", async (t) => {
  const { port } = (await serve(t, { host: "127.0.0.1", port: 0 }, () => "")).address() as AddressInfo;
  const [open, closed] = [`https://127.0.0.1:${port}`, `https://127.0.0.2:${port}`];
  const join = (joinUrl: string, ...urls: string[]) =>
    requireAdvertisedServer(
      platform,
      urls.map((apiUrl) => ({ name: "s1", apiUrl })),
      { joinUrl, signal },
    );
  await t.resolves(join(open, closed, open));
  await t.rejects(join(open, closed), { message: `s1 at ${closed}`, remedy: "--advertise-address" });
  await t.rejects(join(closed, closed), { message: closed, remedy: "firewall" });
});

t.test("an installation needs kube-proxy's rules", async (t) => {
  const paths = hostPaths(t.testdir());
  mkdirSync(paths.run);
  const proxy = { name: "kube-proxy", state: "running", earlyExits: 0, logFile: "kube-proxy.log" };
  let failures: object[] = [];
  let checkCount = 0;
  await serve(t, { path: socketPath(platform, paths, "supervisor") }, () => [proxy]);
  await t.rejects(awaitProxy(platform, paths, signal), /no rules: it does not respond/);
  await serve(t, { path: socketPath(platform, paths, proxy.name) }, () => ({ failures, checkCount }));
  await t.rejects(awaitProxy(platform, paths, signal), /no rules/, "it has not registered its checks");
  [failures, checkCount] = [[{ name: "rules", problem: "rejected line" }], 4];
  await t.rejects(awaitProxy(platform, paths, signal), /no rules: rejected line/);
  failures = [{ name: "routes", problem: "File exists" }];
  t.same(await awaitProxy(platform, paths, signal), ["kube-proxy fails its routes check: File exists"]);
  failures = [];
  t.same(await awaitProxy(platform, paths, signal), []);
  Object.assign(proxy, { state: "backoff", earlyExits: 4 });
  await t.rejects(awaitProxy(platform, paths, signal), /kube-proxy keeps exiting/);
});
