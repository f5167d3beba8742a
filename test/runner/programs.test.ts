import { once } from "node:events";
import { readdir, readFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import t from "tap";
import { install } from "../../tools/test/programs/install.ts";

t.test("a file is installed once per pin, and survives a failed replacement", async (t) => {
  const server = createServer(({ url }, response) => response.writeHead(url === "/gone" ? 404 : 200).end(url));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => server.close());
  const folder = t.testdir();
  const { port } = server.address() as AddressInfo;
  const from = (path: string) => install(folder, "file", { kind: "download", url: `http://127.0.0.1:${port}${path}` });
  t.strictSame([await from("/1"), await from("/1"), await from("/2")], ["installed", "cached", "installed"]);
  await t.rejects(from("/gone"), /responded with 404/);
  t.equal(await readFile(join(folder, "file"), "utf8"), "/2");
  t.strictSame((await readdir(folder)).sort(), [".file.pin", "file"]);
});
