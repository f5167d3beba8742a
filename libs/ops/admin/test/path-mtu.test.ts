// A TLS server behind real packet loss. The file runs itself again in a new network namespace.
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { createServer as createTlsServer } from "node:tls";
import { hasCommand, runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { losesLargePackets } from "../src/doctor/path-mtu.ts";

const skip =
  !(process.getuid?.() === 0 && (await hasCommand("nft", { platform: systemPlatform }))) && "needs root and nft";
if (!skip && process.argv[2] !== "isolated") {
  const args = ["--net", process.execPath, import.meta.filename, "isolated"];
  process.exit(spawnSync("unshare", args, { stdio: "inherit" }).status ?? 1);
}
const { default: t } = await import("tap");

t.test("only a path that passes small packets and loses large ones is a black hole", { skip }, async (t) => {
  await runCommand("ip", ["link", "set", "lo", "up", "mtu", "1500"], { platform: systemPlatform });
  const servers = [createTlsServer(), createServer()];
  for (const [i, server] of servers.entries()) {
    server.on("connection", (socket: Socket) => t.teardown(() => void socket.destroy()));
    await once(server.listen(6444 + i, "127.0.0.1"), "listening");
    t.teardown(() => void server.close());
  }
  const probe = (port: number, timeoutMs = 200) =>
    losesLargePackets(systemPlatform, { host: "127.0.0.1", port }, timeoutMs);
  t.notOk(await probe(6444, 5_000), "a working path");
  t.notOk(await probe(6445), "a server that hangs");
  t.notOk(await probe(6446), "a closed port");
  await runCommand(
    "nft",
    ["table ip path { chain hole { type filter hook input priority 0; ip length > 1400 drop; }; }"],
    { platform: systemPlatform },
  );
  t.ok(await probe(6444, 1_500));
  await runCommand("nft", ["add rule ip path hole drop"], { platform: systemPlatform });
  t.notOk(await probe(6444), "a filtered port");
});
