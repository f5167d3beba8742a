import { connect, constants, type ClientHttp2Stream } from "node:http2";
import { StatusError, tooManyRequests } from "@triarch/apimachinery";
import { StorageError, type StorageFailure } from "@triarch/api-storage";
import { systemPlatform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";
import t from "tap";
import { statusResponse } from "../src/request/response.ts";
import { statusOfStorageError, withoutUnsafeRetry } from "../src/request/failures.ts";
import { startHttpServer } from "../src/transport/http-server.ts";
import { serving, testCa } from "./support/test-server.ts";

const subject = { resource: { group: "", resource: "pods", kind: "Pod" }, name: "a" };

function retryAfter(error: StatusError, method: string, verb: string): unknown {
  return statusResponse(withoutUnsafeRetry(error.status, error, { method, verb })).headers?.["retry-after"];
}

function fromStorage(failure: StorageFailure): StatusError {
  const cause = new StorageError(failure);
  return new StatusError(statusOfStorageError(cause, subject), { cause });
}

t.test("a write that failed in storage never gets Retry-After", async (t) => {
  const failures: StorageFailure[] = [
    { code: "tooManyRequests" },
    { code: "tooLargeResourceVersion", requested: "2", current: "1" },
    { code: "timeout", message: "leader changed" },
    { code: "unavailable", message: "no leader" },
  ];
  for (const failure of failures) t.equal(retryAfter(fromStorage(failure), "POST", "create"), undefined, failure.code);
  t.equal(retryAfter(fromStorage({ code: "tooManyRequests" }), "GET", "list"), "1", "a read keeps it");
});

t.test("a rejection by admission keeps Retry-After, except in the middle of a collection", async (t) => {
  const denied = new StatusError(tooManyRequests("denied by a webhook", 3));
  t.equal(retryAfter(denied, "DELETE", "delete"), "3");
  t.equal(retryAfter(denied, "DELETE", "deletecollection"), undefined);
});

t.test("a shutdown never marks a write that reached its handler as unprocessed", async (t) => {
  const handled = new Set<string>();
  const arrived = Promise.withResolvers<void>();
  const server = await startHttpServer(systemPlatform, {
    addresses: [{ host: "127.0.0.1", port: 0 }],
    tls: { ...serving, clientCaPem: undefined },
    logger: silentLogger,
    handle: ({ url }) => {
      handled.add(url);
      arrived.resolve();
      return new Promise(() => undefined);
    },
  });
  const session = connect(`https://127.0.0.1:${server.addresses[0]?.port}`, { ca: testCa.certificatePem });
  let lastStreamId = Infinity;
  session.on("error", () => undefined).on("goaway", (_code, id: number) => (lastStreamId = Math.min(lastStreamId, id)));
  const sessionClosed = new Promise((resolve) => session.once("close", resolve));
  const streams = new Map<string, ClientHttp2Stream>();
  const send = (): void => {
    if (session.closed || session.destroyed || streams.size >= 200) return;
    const path = `/${streams.size}`;
    const stream = session.request({ ":method": "POST", ":path": path, "content-type": "application/json" });
    streams.set(path, stream.on("error", () => undefined).resume());
    stream.end("{}");
    if (handled.size === 0) void arrived.promise.then(send);
    else setImmediate(send);
  };
  send();
  await arrived.promise;
  await server.close(0);
  await sessionClosed;
  t.ok(Number.isFinite(lastStreamId), "a GOAWAY was sent");
  const resent = [constants.NGHTTP2_REFUSED_STREAM, constants.NGHTTP2_PROTOCOL_ERROR];
  const unprocessed = [...streams].filter(([, { id = 0, rstCode }]) => id > lastStreamId || resent.includes(rstCode));
  t.same(
    unprocessed.filter(([path]) => handled.has(path)),
    [],
  );
});
