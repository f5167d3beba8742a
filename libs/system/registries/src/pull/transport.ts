// HTTP for one source. Redirects are followed, and credentials stay with the origin for which they were given.
import type { Agent, IncomingMessage } from "node:http";
import { connectionFailureText, parseUntrustedJson } from "@triarch/base";
import { outboundAgent, outboundRequest } from "@triarch/net";
import type { Platform } from "@triarch/platform";
import { RegistryError } from "../errors.ts";
import type { Registries } from "../file/registries.ts";
import { configAt, type Source } from "./plan.ts";

export interface TransportOptions {
  readonly registries: Registries;
  readonly source: Source;
  readonly signal: AbortSignal;
}

export interface Request {
  readonly headers?: Readonly<Record<string, string>>;
  readonly authorization?: string | undefined;
  readonly method?: "GET" | "HEAD";
  /** Makes it a POST, which follows no redirect. */
  readonly form?: URLSearchParams;
}

/** A mirror that is silent for this long is passed over. */
const firstResponseTimeoutMs = 30_000;
/** Once it has responded. A cache may fetch a whole layer before it sends any of it. */
const stallMs = 120_000;
const redirectsMax = 10;
/** Past this, the oldest is closed. Requests are sequential, so it is idle. */
const agentsMax = 16;

export class Transport implements Disposable {
  readonly #platform: Platform;
  readonly #options: TransportOptions;
  readonly #agents = new Map<string, Agent>();
  #timeoutMs = firstResponseTimeoutMs;

  constructor(platform: Platform, options: TransportOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  /** @returns the last response, and the origin that sent it */
  async send(first: URL, request: Request): Promise<{ readonly response: IncomingMessage; readonly origin: string }> {
    let url = first;
    let { authorization } = request;
    for (let count = 0; count <= redirectsMax; count += 1) {
      if (url.origin !== first.origin) authorization = undefined;
      const response = await this.#sendOnce(url, { ...request, authorization });
      const isRedirect = [301, 302, 303, 307, 308].includes(response.statusCode ?? 0);
      if (!isRedirect || request.form !== undefined) return { response, origin: url.origin };
      response.destroy();
      const next = URL.parse(response.headers.location ?? "", url.href);
      if (next === null) break;
      url = next;
    }
    throw new RegistryError("invalid", `${url.host} redirects in a loop, or to an invalid URL`);
  }

  /** The time that the consumer takes does not count as a stall. */
  async *chunks(response: IncomingMessage): AsyncGenerator<Buffer> {
    const stalled = (): void => void response.destroy(new Error(`no progress for ${stallMs / 1000} s`));
    let timer = this.#platform.timers.after(stallMs, stalled);
    try {
      for await (const chunk of response as AsyncIterable<Buffer>) {
        timer.cancel();
        yield chunk;
        timer = this.#platform.timers.after(stallMs, stalled);
      }
    } catch (error) {
      throw new RegistryError("unavailable", `the download broke off: ${connectionFailureText(error)}`);
    } finally {
      timer.cancel();
    }
  }

  async body(response: IncomingMessage, bytesMax: number): Promise<Buffer> {
    const chunks: Buffer[] = [];
    let sizeBytes = 0;
    for await (const chunk of this.chunks(response)) {
      sizeBytes += chunk.length;
      if (sizeBytes > bytesMax) throw new RegistryError("invalid", `a response is larger than ${bytesMax} bytes`);
      chunks.push(chunk);
    }
    return Buffer.concat(chunks);
  }

  [Symbol.dispose](): void {
    for (const agent of this.#agents.values()) agent.destroy();
  }

  async #sendOnce(url: URL, { headers, authorization, method, form }: Request): Promise<IncomingMessage> {
    const platform = this.#platform;
    const request = {
      agent: this.#agentFor(url),
      headers: {
        ...headers,
        "user-agent": `triarch/${platform.version}`,
        ...(authorization !== undefined && { authorization }),
        ...(form && { "content-type": "application/x-www-form-urlencoded" }),
      },
      ...(method && { method }),
      ...(form && { method: "POST", body: form.toString() }),
    };
    const timeout = new AbortController();
    const timer = platform.timers.after(this.#timeoutMs, () =>
      timeout.abort(new Error(`no response within ${this.#timeoutMs / 1000} s`)),
    );
    try {
      const signal = AbortSignal.any([this.#options.signal, timeout.signal]);
      const response = await outboundRequest(url.href, { ...request, signal }, { platform });
      this.#timeoutMs = stallMs;
      return response;
    } catch (error) {
      const isOwn = url.origin === new URL(this.#options.source.url).origin;
      throw new RegistryError("unavailable", `${isOwn ? "" : `${url.host}: `}${failureText(error)}`);
    } finally {
      timer.cancel();
    }
  }

  /** A token service or a blob store without an entry is verified like its registry, and gets no client certificate. */
  #agentFor(url: URL): Agent {
    const { protocol, origin } = url;
    if (protocol !== "http:" && protocol !== "https:")
      throw new RegistryError("invalid", "the registry refers to a URL that is neither HTTP nor HTTPS");
    const known = this.#agents.get(origin);
    if (known !== undefined) return known;
    const { registries, source } = this.#options;
    const inherited = { tls: source.tls && { ...source.tls, client: undefined } };
    const { tls } = origin === new URL(source.url).origin ? source : (configAt(registries, url) ?? inherited);
    const agent = outboundAgent(protocol, {
      platform: this.#platform,
      extraCa: tls?.ca === undefined ? [] : [tls.ca],
      tls: { rejectUnauthorized: tls?.skipsVerify !== true },
      ...(tls?.client && { clientCertificate: tls.client }),
    });
    for (const [oldOrigin, old] of [...this.#agents].slice(0, 1 - agentsMax)) {
      old.destroy();
      this.#agents.delete(oldOrigin);
    }
    this.#agents.set(origin, agent);
    return agent;
  }
}

/** In Go's words, which users search for, instead of OpenSSL's. */
function failureText(error: unknown): string {
  const text = connectionFailureText(error);
  if (/wrong version number|packet length too long/.test(text)) return "server gave HTTP response to HTTPS client";
  const alert = / alert ([a-z ]+):/.exec(text)?.[1];
  return alert === undefined ? text : `remote error: tls: ${alert}`;
}

export type Fields = Readonly<Record<string, unknown>>;

/** The parser's message would quote the content. */
export function fieldsIn(content: Buffer, what: string): Fields {
  try {
    return Object(parseUntrustedJson(content.toString())) as Fields;
  } catch {
    throw new RegistryError("invalid", `${what} is not JSON; check that the endpoint is a registry's API`);
  }
}

/** @throws RegistryError unless it has that status */
export function requireStatus(response: IncomingMessage, expected: number, what: string): void {
  const { statusCode = 0 } = response;
  if (statusCode === expected) return;
  response.destroy();
  const reason = { 401: " Unauthorized", 403: " Forbidden", 404: " Not Found", 429: " Too Many Requests" }[statusCode];
  const code = [401, 403, 404].includes(statusCode) ? "denied" : "unavailable";
  throw new RegistryError(code, `${what}: status ${statusCode}${reason ?? ""}`);
}
