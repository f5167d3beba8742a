import { once } from "node:events";
import { mkdtempDisposable } from "node:fs/promises";
import { createServer, type ServerResponse } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { HangDetector } from "../src/processes/hang-detector.ts";
import { probeLiveness } from "../src/processes/liveness-probe.ts";

t.test("probes share a connection, replace a closed one, and report silence on an open one", async (t) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), "triarch-probe-"));
  const socketPath = join(folder.path, "component.sock");
  const responses: ServerResponse[] = [];
  const server = createServer((_request, response) => responses.push(response)).listen(socketPath);
  let connections = 0;
  server.on("connection", () => (connections += 1));
  await once(server, "listening");

  const detector = new HangDetector();
  const silentIntervals = t.capture(detector, "stayedSilent");
  let tick = (): void => undefined;
  const every = (_intervalMs: number, run: () => void) => {
    tick = run;
    return { cancel: () => undefined };
  };
  const stop = probeLiveness(systemPlatform, {
    socketPath,
    pid: process.pid,
    detector,
    onHang: () => undefined,
    timers: { every },
  });
  t.teardown(() => {
    stop();
    server.close();
  });
  const nextProbe = async (): Promise<ServerResponse> => {
    for (let turn = 0; turn < 1_000 && responses.length === 0; turn++) {
      tick();
      await nextTurn();
    }
    return responses.shift()!;
  };

  for (let probe = 0; probe < 3; probe++) (await nextProbe()).end("ok");
  t.equal(connections, 1);
  (await nextProbe()).destroy();
  (await nextProbe()).end("ok");
  t.equal(connections, 2);

  await nextProbe();
  tick();
  silentIntervals();
  for (let interval = 0; interval < 3; interval++) tick();
  t.equal(silentIntervals().length, 3, "each interval without a response counts");
});
