import type { IncomingMessage } from "node:http";
import { Readable } from "node:stream";
import t from "tap";
import * as bodies from "../src/port/request-bodies.ts";

const read = (reader: keyof typeof bodies, body: unknown): Promise<unknown> =>
  bodies[reader](Readable.from([Buffer.from(JSON.stringify(body))]) as IncomingMessage, 65_536);
const probe = { kind: "connect", host: "192.0.2.1", port: 80 };

t.test("the fields of a later version are ignored", async (t) => {
  t.same(await read("readProbesRequest", { probes: [{ ...probe, later: 1 }], later: 1 }), { probes: [probe] });
  t.same(await read("readFilesRequest", { content: "", later: 1 }), { digest: "", content: "" });
  t.same(await read("readSnapshotsRequest", { later: 1 }), {});
});

t.test("a malformed body is rejected", async (t) => {
  for (const wrong of [{ kind: "ping" }, { host: "a.test" }, { host: "fe80::1%lo" }, { port: 0 }, { port: undefined }])
    await t.rejects(read("readProbesRequest", { probes: [{ ...probe, ...wrong }] }), /probes must be/);
  await t.rejects(read("readProbesRequest", { probes: Array<object>(257).fill(probe) }), /at most 256/);
  await t.rejects(read("readSnapshotsRequest", { directory: "backups" }), /absolute path/);
  await t.rejects(read("readFilesRequest", { digest: 1 }), /must be strings/);
  await t.rejects(read("readSigningRequest", null), /csrPem/);
});
