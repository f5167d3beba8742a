import { spawn } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import t from "tap";
import { connectEtcd } from "@triarch/etcd-grpc";
import { systemPlatform as platform } from "@triarch/platform";

/** It never accepts. Once its backlog is full, the kernel drops further connection attempts, as for a host that is off. */
const listener = `const server = require("node:net").createServer();
  server.listen({ port: 0, host: "127.0.0.1", backlog: 1 }, () => {
    require("node:fs").writeSync(1, String(server.address().port));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 30000);
    process.exit();
  });`;

t.test("a client closes while it is still connecting", { timeout: 20_000 }, async (t) => {
  const child = spawn(process.execPath, ["-e", listener]);
  const port = Number(String((await once(child.stdout, "data"))[0]));
  const backlog = Array.from({ length: 4 }, () => connect(port, "127.0.0.1").on("error", () => undefined));
  t.teardown(() => {
    child.kill("SIGKILL");
    for (const socket of backlog) socket.destroy();
  });
  await Promise.any(backlog.map((socket) => once(socket, "connect")));
  for (const scheme of ["https", "http"]) {
    const client = connectEtcd({ url: `${scheme}://127.0.0.1:${port}`, timeoutMs: 100 }, { platform });
    await t.rejects(client.status(), /timed out/);
    await t.resolves(client.close(), scheme);
  }
});
