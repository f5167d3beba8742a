// Probes of peers on loopback addresses. The probe address belongs to no interface here, so a source that cannot be
// bound stands for a network that drops pod addresses.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import t from "tap";
import { systemClock } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";
import { PathProber, probeHeader } from "../src/path-prober.ts";

async function routeTo(peer: { readonly takesPart: boolean; readonly source: string }): Promise<string | undefined> {
  const server = createServer((_, response) =>
    response.writeHead(200, peer.takesPart ? { [probeHeader]: 1 } : {}).end(),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const stop = new AbortController();
  const component = { platform: systemPlatform, clock: systemClock, logger: silentLogger, signal: stop.signal };
  const prober = new PathProber(component);
  const { port } = server.address() as AddressInfo;
  const target = { ip: "127.0.0.1", probeAddress: "127.0.0.1", port, initialRoute: undefined };
  prober.source = peer.source;
  prober.onChange = () => stop.abort();
  prober.setTargets([target]);
  await prober.loop.run(component);
  server.close();
  return prober.routeTo(target);
}

t.test("the route follows the probe, except to a peer that has no tunnel", async (t) => {
  t.equal(await routeTo({ takesPart: true, source: "127.0.0.1" }), "direct");
  t.equal(await routeTo({ takesPart: true, source: "192.0.2.0" }), "tunnel");
  t.equal(await routeTo({ takesPart: false, source: "192.0.2.0" }), "direct");
});

t.test("a connection from a peer that has a tunnel wakes the idle prober", async (t) => {
  const server = createServer((_, response) => response.writeHead(200, { [probeHeader]: 1 }).end());
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => server.close());
  const stop = new AbortController();
  const probed = Promise.withResolvers<void>();
  const silentAlarm = () => {
    probed.resolve();
    return systemPlatform.timers.after(600_000, () => {});
  };
  const platform = { ...systemPlatform, timers: { ...systemPlatform.timers, after: silentAlarm } };
  const component = { platform, clock: systemClock, logger: silentLogger, signal: stop.signal };
  const prober = new PathProber(component);
  const { port } = server.address() as AddressInfo;
  const target = { ip: "127.0.0.1", probeAddress: "127.0.0.1", port, initialRoute: "tunnel" } as const;
  prober.source = "192.0.2.0";
  prober.onChange = () => stop.abort();
  prober.setTargets([target]);
  const running = prober.loop.run(component);
  await probed.promise;
  // The loop becomes idle one period of 500 ms later, which nothing shows.
  await delay(700);
  t.equal(prober.routeTo(target), "tunnel");
  prober.source = "127.0.0.1";
  prober.noteConnection("::ffff:127.0.0.1");
  await running;
  t.equal(prober.routeTo(target), "direct");
});
