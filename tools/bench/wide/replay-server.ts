// A Node server that does nothing but send responses that a real server has made. Until its parent switches the mode, it
// forwards to that server. One argument is its `ReplayConfig` in JSON. It sends its port to its parent.
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, createSecureServer, type IncomingHttpHeaders, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import type { Http2Config, ReplayConfig, ReplayMode } from "./replay.ts";

interface Recording {
  headers: IncomingHttpHeaders;
  /** A chunk is due after that many chunks of the request, or at its end. This keeps the turns of a gRPC stream. */
  readonly chunks: { readonly bytes: Buffer; readonly after: number }[];
  trailers: IncomingHttpHeaders | undefined;
  hasEnded: boolean;
}

const windowBytes = 4 * 2 ** 20;
const transport = { settings: { initialWindowSize: windowBytes }, maxSessionMemory: 1_000 };
const ignore = (): void => undefined;

let mode: ReplayMode = "forward";

async function serveHttp2({ files, upstream }: Http2Config): Promise<number> {
  const open = () => connect(upstream.url, { ...upstream.tls, ...transport }).on("error", ignore);
  let session = open();
  const recordings = new Map<string, { readonly all: Recording[]; replayed: number }>();
  const server = createSecureServer({ cert: readFileSync(files.cert), key: readFileSync(files.key), ...transport });
  server.on("session", (client) => client.setLocalWindowSize(windowBytes));
  server.on("stream", (stream: ServerHttp2Stream, { ":authority": _, ...headers }: IncomingHttpHeaders) => {
    stream.on("error", ignore);
    const key = [headers[":method"], headers[":path"], headers.accept].join(" ");
    if (mode === "replay") {
      const known = recordings.get(key);
      return replay(stream, known?.all[known.replayed++ % known.all.length]);
    }
    const recording: Recording = { headers: {}, chunks: [], trailers: undefined, hasEnded: false };
    if (mode === "record") recordings.getOrInsert(key, { all: [], replayed: 0 }).all.push(recording);
    else recordings.clear();
    let requestChunks = 0;
    if (session.closed || session.destroyed) session = open();
    const forwarded = session.request(headers, { endStream: false }).on("error", ignore);
    stream.on("data", () => (requestChunks += 1)).pipe(forwarded);
    stream.once("close", () => forwarded.close());
    forwarded.once("response", (head) => respond(stream, Object.assign(recording, { headers: head })));
    forwarded.once("trailers", (trailers: IncomingHttpHeaders) => (recording.trailers = trailers));
    forwarded.on("data", (bytes: Buffer) => {
      if (mode === "record") recording.chunks.push({ bytes, after: requestChunks });
      stream.write(bytes);
    });
    forwarded.once("end", () => {
      recording.hasEnded = !stream.closed;
      stream.end();
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.address() as AddressInfo).port;
}

function respond(stream: ServerHttp2Stream, recording: Recording): void {
  if (stream.closed || stream.destroyed) return;
  const waitForTrailers = recording.headers["content-type"]?.startsWith("application/grpc") === true;
  stream.respond(recording.headers, { waitForTrailers });
  stream.once("wantTrailers", () => stream.sendTrailers(recording.trailers ?? {}));
}

function replay(stream: ServerHttp2Stream, recording: Recording | undefined): void {
  if (recording === undefined) return stream.respond({ ":status": 501 }, { endStream: true });
  const { chunks, hasEnded } = recording;
  let [received, sent] = [0, 0];
  const sendDue = (): void => {
    if (!stream.headersSent) respond(stream, recording);
    for (let chunk = chunks[sent]; chunk !== undefined && chunk.after <= received; chunk = chunks[++sent])
      stream.write(chunk.bytes);
    if (sent === chunks.length && hasEnded) stream.end();
  };
  stream.on("data", () => ((received += 1), sendDue()));
  stream.once("end", () => ((received = Infinity), sendDue()));
}

async function serveDns(upstreamPort: number): Promise<number> {
  const [socket, upstream] = [createSocket("udp4"), createSocket("udp4")];
  const responses = new Map<string, Buffer>();
  const waiting = new Map<number, (response: Buffer) => void>();
  upstream.on("message", (response) => waiting.get(response.readUInt16BE(0))?.(response));
  socket.on("message", (query, { port, address }) => {
    const question = query.toString("latin1", 2);
    const send = (response: Buffer): void =>
      socket.send(Buffer.concat([query.subarray(0, 2), response.subarray(2)]), port, address);
    if (mode === "replay") return send(responses.get(question) ?? query);
    waiting.set(query.readUInt16BE(0), (response) => (responses.set(question, response), send(response)));
    upstream.send(query, upstreamPort, "127.0.0.1");
  });
  await once(socket.bind(0, "127.0.0.1"), "listening");
  return socket.address().port;
}

const config = JSON.parse(process.argv[2] ?? "") as ReplayConfig;
process.send?.(config.protocol === "dns" ? await serveDns(config.upstreamPort) : await serveHttp2(config));
process.on("message", (next: ReplayMode) => process.send?.((mode = next)));
process.on("disconnect", () => process.exit());
