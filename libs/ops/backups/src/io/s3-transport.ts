// How the SDK sends and repeats its requests. Its own handler and its own back-off would bypass the platform.
import type { Agent, ClientRequest, IncomingMessage } from "node:http";
import { Readable } from "node:stream";
import type { S3ClientConfig } from "@aws-sdk/client-s3";
import type { Platform } from "@triarch/platform";

interface SignedRequest {
  readonly protocol: string;
  readonly hostname: string;
  readonly port?: number;
  readonly method: string;
  readonly path: string;
  readonly query?: Readonly<Record<string, string | string[] | null>>;
  readonly headers: Record<string, string>;
  readonly body?: string | Uint8Array | Readable;
}

const connectTimeoutMs = 5_000;
const silenceTimeoutMs = 60_000;
/** For a server that ignores `Expect: 100-continue`. */
const continueTimeoutMs = 6_000;
const retriesMax = 2;
/** A pause is random, up to this much, which doubles with each retry. */
const firstPauseMs: Readonly<Record<string, number>> = { TRANSIENT: 100, THROTTLING: 500 };

export class S3Transport {
  readonly #platform: Platform;
  readonly #agents: Readonly<Record<"http" | "https", Agent>>;

  constructor(platform: Platform, agents: Readonly<Record<"http" | "https", Agent>>) {
    this.#platform = platform;
    this.#agents = agents;
  }

  async handle(signed: SignedRequest, { abortSignal }: { readonly abortSignal?: object } = {}) {
    const { protocol, hostname, port, method, headers } = signed;
    const agent = protocol === "https:" ? this.#agents.https : this.#agents.http;
    const options = { method, path: targetOf(signed), headers, agent, signal: abortSignal as AbortSignal | undefined };
    const request = this.#platform.network.request(`${protocol}//${hostname}:${port ?? ""}`, options);
    const body = await new Promise<IncomingMessage>((resolve, reject) => {
      request.once("response", resolve).on("error", reject);
      request.once("close", () => reject(timeoutError("the connection was closed")));
      this.#limitWaiting(request, reject);
      this.#sendBody(request, signed);
    });
    return { response: { statusCode: body.statusCode ?? 0, headers: body.headers, body } };
  }

  destroy(): void {
    for (const agent of Object.values(this.#agents)) agent.destroy();
  }

  /** @param reject is needed because a request that has no socket yet reports no error */
  #limitWaiting(request: ClientRequest, reject: (error: Error) => void): void {
    const fail = (message: string): void => {
      reject(timeoutError(message));
      request.destroy(timeoutError(message));
    };
    const timer = this.#platform.timers.after(connectTimeoutMs, () =>
      fail(`no connection within ${connectTimeoutMs / 1000} s`),
    );
    request.once("close", () => timer.cancel());
    request.once("socket", (socket) => {
      if (socket.connecting) socket.once("connect", () => timer.cancel());
      else timer.cancel();
    });
    request.setTimeout(silenceTimeoutMs, () => fail(`the connection was silent for ${silenceTimeoutMs / 1000} s`));
  }

  /** A large body waits for the server's consent, so that a rejection is not lost in a reset. */
  #sendBody(request: ClientRequest, { headers, body }: SignedRequest): void {
    let isSent = false;
    const sendOnce = (): void => {
      if (isSent) return;
      isSent = true;
      if (body instanceof Readable) body.on("error", (error) => request.destroy(error)).pipe(request);
      else request.end(body);
    };
    if ((headers["Expect"] ?? headers["expect"]) === undefined) return sendOnce();
    const send = (): void => {
      timer.cancel();
      sendOnce();
    };
    const timer = this.#platform.timers.after(continueTimeoutMs, send);
    request.once("continue", send).once("close", () => timer.cancel());
    request.once("response", (response) => {
      timer.cancel();
      if (!request.writableEnded) response.once("end", () => request.destroy());
    });
  }
}

/** Three attempts. It waits itself, and tells the SDK to go on at once. */
export function s3Retries({ timers, random }: Platform): NonNullable<S3ClientConfig["retryStrategy"]> {
  const token = (retries: number) => ({ getRetryCount: () => retries, getRetryDelay: () => 0 });
  return {
    acquireInitialRetryToken: async () => token(0),
    async refreshRetryTokenForRetry(previous, { errorType }) {
      const [retries, pauseMs] = [previous.getRetryCount(), firstPauseMs[errorType]];
      if (retries >= retriesMax || pauseMs === undefined) throw new Error("the request is not repeated");
      await timers.sleep(random.next() * pauseMs * 2 ** retries);
      return token(retries + 1);
    },
    recordSuccess: () => undefined,
  };
}

/** The SDK repeats a request after an error of this name. */
function timeoutError(message: string): Error {
  return Object.assign(new Error(message), { name: "TimeoutError" });
}

function targetOf({ path, query = {} }: SignedRequest): string {
  const pairs = Object.entries(query).flatMap(([name, values]) =>
    [values].flat().map((value) => (value === null ? escaped(name) : `${escaped(name)}=${escaped(value)}`)),
  );
  return pairs.length === 0 ? path : `${path}?${pairs.sort().join("&")}`;
}

/** As in the signature, which leaves only RFC 3986's unreserved characters. */
function escaped(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}
