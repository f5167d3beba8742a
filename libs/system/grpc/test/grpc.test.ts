import { once } from "node:events";
import { mkdtempDisposableSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import t from "tap";
import { encodeFrame } from "@triarch/grpc";
import { field, message } from "@triarch/protobuf";
import { grpcCodes, handle, GrpcError, method, serveGrpc, socketClient } from "../src/index.ts";
import { messagesOf } from "../src/protocol.ts";

const note = message({ text: field.string(1), count: field.integer(2), labels: field.stringMap(3) });
const named = (name: string) => method(`/test.Notes/${name}`, note, note);
const [echo, hang, absent] = [named("Echo"), named("Hang"), named("Absent")];

t.test("frames are split at any boundary, and bounded", async (t) => {
  const read = async (...chunks: Buffer[]) =>
    (await Readable.from(messagesOf(Readable.from(chunks))).toArray()).map((message: Uint8Array) =>
      Buffer.from(message).toString(),
    );
  const bytes = Buffer.concat(["one", "", "three"].map((text) => encodeFrame(Buffer.from(text))));
  for (let at = 1; at < bytes.length; at += 1)
    t.same(await read(bytes.subarray(0, at), bytes.subarray(at)), ["one", "", "three"]);
  await t.rejects(read(bytes.subarray(0, -1)), { code: grpcCodes.internal });
  await t.rejects(read(Buffer.from([0, 255, 0, 0, 0])), { code: grpcCodes.resourceExhausted });
});

t.test("calls, statuses, timeouts and a server that comes back", async (t) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "grpc-"));
  const socket = join(folder.path, "test.sock");
  const handlers = [
    handle(echo, (request) => {
      if (request.text === "") throw new GrpcError(grpcCodes.notFound, "100% empty ✓");
      return request;
    }),
    handle(hang, (_request, signal) => once(signal, "abort").then(() => ({}))),
  ];
  const client = socketClient(socket);
  await t.rejects(client.call(echo, {}, {}), { code: grpcCodes.unavailable, message: /ENOENT/ });
  const server = await serveGrpc(socket, handlers);
  t.equal((await client.call(echo, { text: "x".repeat(1e6) }, {})).text.length, 1e6);
  await t.rejects(client.call(echo, {}, {}), { code: grpcCodes.notFound, message: "100% empty ✓" });
  await t.rejects(client.call(absent, {}, {}), { code: grpcCodes.unimplemented });
  await t.rejects(client.call(hang, {}, { timeoutMs: 20 }), { code: grpcCodes.deadlineExceeded });
  await t.rejects(client.call(hang, {}, { signal: AbortSignal.timeout(20) }), { name: "TimeoutError" });
  const cut = t.rejects(client.call(hang, {}, {}), { code: grpcCodes.unavailable });
  await server.close();
  await cut;
  const next = await serveGrpc(socket, handlers);
  t.equal((await client.call(echo, { text: "again" }, {})).text, "again");
  client.close();
  await next.close();
});

t.test("a client reaches a socket whose path is too long for an address", async (t) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "grpc-"));
  const alias = join(folder.path, "d".repeat(120));
  symlinkSync(".", alias);
  const server = await serveGrpc(join(folder.path, "test.sock"), [handle(echo, (request) => request)]);
  const client = socketClient(join(alias, "test.sock"));
  t.match(await client.call(echo, { text: "far" }, {}), { text: "far" });
  client.close();
  await server.close();
});
