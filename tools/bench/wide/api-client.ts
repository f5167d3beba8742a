// One HTTP/2 connection that accepts gzip, as client-go's. It counts the bytes that it receives, and parses a response only
// on request, so that it takes little of the machine.
import { once } from "node:events";
import { connect, constants, type ClientHttp2Session, type ClientHttp2Stream } from "node:http2";
import { gunzipSync } from "node:zlib";
import type { ClusterAccess } from "@triarch/client";

const json = "application/json";

export interface Call {
  readonly method?: "POST" | "PUT" | "PATCH" | "DELETE";
  readonly path: string;
  readonly accept?: string;
  readonly contentType?: string;
  /** An object is sent as JSON. */
  readonly body?: string | Uint8Array | object;
  readonly headers?: Readonly<Record<string, string>>;
  /** The default is any success. */
  readonly expected?: readonly number[];
}

export interface Reply {
  readonly status: number;
  readonly json: <T>() => T;
}

export interface Watch extends Disposable {
  /** Resolves when `text` has arrived `count` more times. */
  readonly sees: (text: string, count?: number) => Promise<void>;
}

const timeoutMs = 120_000;
/** Go's. */
const windowBytes = { stream: 4 * 2 ** 20, session: 2 ** 30 };

export class ApiClient implements Disposable {
  readonly #url: string;
  readonly #access: ClusterAccess;
  #session: ClientHttp2Session;
  #isClosed = false;
  /** Of the bodies, as they were sent. */
  receivedBytes = 0;

  constructor(url: string, access: ClusterAccess) {
    this.#url = url;
    this.#access = access;
    this.#session = this.#connect();
  }

  /** A server ends an idle connection. It is replaced at once, so that no call is timed with a handshake. */
  #connect(): ClientHttp2Session {
    const { caPem: ca, clientCertificatePem: cert, clientKeyPem: key } = this.#access;
    const settings = { initialWindowSize: windowBytes.stream };
    const session = connect(this.#url, { ca, cert, key, settings, maxSessionMemory: 1_000 });
    // The next call reports an error.
    session.on("error", () => undefined);
    session.once("connect", () => {
      session.setLocalWindowSize(windowBytes.session);
      session.once("close", () => {
        if (!this.#isClosed) this.#session = this.#connect();
      });
    });
    return session;
  }

  /** @throws Error for a status that is not expected */
  async send(call: Call): Promise<Reply> {
    const { stream, status, isCompressed } = await this.#start(call);
    const chunks: Buffer[] = [];
    stream.on("data", (chunk: Buffer) => ((this.receivedBytes += chunk.length), chunks.push(chunk)));
    await once(stream, "end");
    const text = (): string => (isCompressed ? gunzipSync(Buffer.concat(chunks)) : Buffer.concat(chunks)).toString();
    if (!(call.expected?.includes(status) ?? status < 300))
      throw new Error(`${call.method ?? "GET"} ${call.path}: ${status} ${text().slice(0, 400)}`);
    return { status, json: <T>() => JSON.parse(text()) as T };
  }

  /** It does not accept gzip, so that it can search what arrives. */
  async watch(call: Call): Promise<Watch> {
    const { stream, status } = await this.#start({ ...call, headers: { "accept-encoding": "identity" } });
    if (status !== 200) throw new Error(`${call.path}: ${status}`);
    const chunks = stream[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
    let unread = "";
    return {
      sees: async (text, count = 1) => {
        for (let left = count; left > 0;) {
          const at = unread.indexOf(text);
          if (at >= 0) {
            [unread, left] = [unread.slice(at + text.length), left - 1];
            continue;
          }
          const next = await chunks.next();
          if (next.done === true) throw new Error(`${call.path} has ended before ${text}`);
          this.receivedBytes += next.value.length;
          unread = unread.slice(-text.length) + next.value.toString("latin1");
        }
      },
      [Symbol.dispose]: () => void stream.on("error", () => undefined).close(constants.NGHTTP2_CANCEL),
    };
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#session.destroy();
  }

  async #start({
    method,
    path,
    accept = json,
    contentType = json,
    body,
    headers,
  }: Call): Promise<{ stream: ClientHttp2Stream; status: number; isCompressed: boolean }> {
    const stream = this.#session.request({
      ":method": method ?? "GET",
      ":path": path,
      accept,
      "accept-encoding": "gzip",
      "user-agent": "bench",
      ...(body !== undefined && { "content-type": contentType }),
      ...headers,
    });
    stream.setTimeout(timeoutMs, () => stream.destroy(new Error(`${path} is silent`)));
    const isEncoded = body === undefined || typeof body === "string" || body instanceof Uint8Array;
    if (method !== undefined) stream.end(isEncoded ? body : JSON.stringify(body));
    const [head] = (await once(stream, "response")) as [Record<string, unknown>];
    return { stream, status: Number(head[":status"]), isCompressed: head["content-encoding"] === "gzip" };
  }
}
