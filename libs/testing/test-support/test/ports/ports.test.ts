import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import t from "tap";
import { claimPort, freePort, freePorts } from "../../src/ports/ports.ts";

t.test("no port is given twice, in this process or to another", async (t) => {
  t.equal(new Set(await freePorts(400)).size, 400);
  const script = `import { claimPort } from "${import.meta.resolve("../../src/ports/ports.ts")}";
    process.stdout.write(String(await claimPort(${await freePort()})));`;
  t.equal(execFileSync(process.execPath, ["--input-type=module", "--eval", script], { encoding: "utf8" }), "false");
});

t.test("a claimed port can be listened on; one that is listened on is not claimed", async (t) => {
  const own = createServer().listen(await freePort(), "127.0.0.1");
  const foreign = createServer().listen(0, "127.0.0.1");
  t.teardown(() => [own, foreign].forEach((server) => server.close()));
  await Promise.all([once(own, "listening"), once(foreign, "listening")]);
  t.equal(await claimPort((foreign.address() as AddressInfo).port), false);
});
