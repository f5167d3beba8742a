import { Readable, Writable } from "node:stream";
import t from "tap";
import { writeBody } from "../src/copies/write-body.ts";

t.test("an abort ends the wait for a reader that has vanished", async (t) => {
  const abort = new AbortController();
  const source = Readable.from([Buffer.alloc(2), Buffer.alloc(2)]);
  const response = new Writable({ highWaterMark: 1, write: () => void setImmediate(() => abort.abort()) });
  await t.rejects(writeBody(source, response, abort.signal), { name: "AbortError" });
  t.ok(source.destroyed);
  t.notOk(response.writableEnded);
});
