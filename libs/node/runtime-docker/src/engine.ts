// Calls to the Docker Engine. Each has a timeout, and the API version is negotiated.
import type Docker from "dockerode";
import type { Readable } from "node:stream";

/** The API versions that we speak: Docker 20.10 to 25. A later engine that dropped them gets its own minimum. */
const apiMinorMin = 41;
const apiMinorMax = 44;
const callTimeoutMs = 120_000;
/** `/version` is the health check. */
const versionTimeoutMs = 10_000;

export interface CallOptions {
  /** Added to the timeout, for calls that wait on purpose. */
  readonly extraMs?: number;
  readonly signal?: AbortSignal | undefined;
}

export class Engine {
  readonly docker: Docker;
  readonly #timeoutMs: number;
  #apiMinor: number | undefined;

  constructor(docker: Docker, timeoutMs = callTimeoutMs) {
    this.docker = docker;
    this.#timeoutMs = timeoutMs;
  }

  /** For a call that returns a stream, the timeout and the signal apply until the response begins. */
  call<T>(what: string, request: (abortSignal: AbortSignal) => Promise<T>, options: CallOptions = {}): Promise<T> {
    return withTimeout(what, request, this.#timeoutMs + (options.extraMs ?? 0), options.signal);
  }

  /** A GET whose body is never parsed. dockerode parses any body that happens to be JSON. */
  stream(what: string, path: string, query: object): Promise<Readable> {
    const statusCodes = { 200: true, 404: "no such container", 500: "server error" };
    return this.call(
      what,
      (abortSignal) =>
        new Promise((resolve, reject) => {
          const request = { path: `${path}?`, method: "GET", isStream: true, options: query, statusCodes, abortSignal };
          this.docker.modem.dial(request, (error, body) => (error ? reject(error) : resolve(body as Readable)));
        }),
    );
  }

  /** @returns undefined if there is no such container */
  inspect(id: string): Promise<Docker.ContainerInspectInfo | undefined> {
    return unlessMissing(this.mustInspect(id));
  }

  mustInspect(id: string): Promise<Docker.ContainerInspectInfo> {
    return this.call("inspect container", (abortSignal) => this.docker.getContainer(id).inspect({ abortSignal }));
  }

  list(label: string[], all: boolean): Promise<Docker.ContainerInfo[]> {
    return this.call("list containers", (abortSignal) =>
      this.docker.listContainers({ all, filters: { label }, abortSignal }),
    );
  }

  async remove(id: string): Promise<void> {
    const container = this.docker.getContainer(id);
    await unlessDone(
      this.call("remove container", (abortSignal) => container.remove({ force: true, v: true, abortSignal })),
    );
  }

  /** Negotiates each time, because the engine can be upgraded under a running kubelet. */
  async version(): Promise<string> {
    const timeoutMs = Math.min(versionTimeoutMs, this.#timeoutMs);
    const modem = this.docker.modem as { version?: string | undefined };
    modem.version = undefined;
    // dockerode accepts a signal here, although its types do not say so.
    const docker: { version(options: object): unknown } = this.docker;
    const request = (abortSignal: AbortSignal) => docker.version({ abortSignal }) as Promise<Docker.DockerVersion>;
    const response = withTimeout("version", request, timeoutMs, undefined);
    if (this.#apiMinor !== undefined) modem.version = `v1.${this.#apiMinor}`;
    const version = await response;
    this.#apiMinor = negotiateApiMinor(version);
    modem.version = `v1.${this.#apiMinor}`;
    return version.Version;
  }

  /** Whether the negotiated API is at least `1.MINOR`. */
  async speaks(minor: number): Promise<boolean> {
    if (this.#apiMinor === undefined) await this.version();
    return (this.#apiMinor ?? 0) >= minor;
  }
}

/** @throws Error if the engine is older than 20.10 */
export function negotiateApiMinor(engine: { readonly ApiVersion: string; readonly MinAPIVersion?: string }): number {
  const minorOf = (version = "1.0"): number => Number(version.split(".")[1]);
  if (minorOf(engine.ApiVersion) < apiMinorMin) {
    throw new Error(`Docker API ${engine.ApiVersion} is too old; install Docker 20.10 or later`);
  }
  return Math.max(minorOf(engine.MinAPIVersion), Math.min(apiMinorMax, minorOf(engine.ApiVersion)));
}

async function withTimeout<T>(
  what: string,
  request: (abortSignal: AbortSignal) => Promise<T>,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<T> {
  signal?.throwIfAborted();
  const abort = new AbortController();
  const failed = Promise.withResolvers<never>();
  const fail = (reason: unknown): void => {
    failed.reject(reason);
    abort.abort();
  };
  const onAbort = (): void => fail(signal?.reason);
  const timer = setTimeout(
    () => fail(new Error(`Docker did not respond to "${what}" within ${timeoutMs / 1000} s`)),
    Math.min(timeoutMs, 2 ** 31 - 1),
  );
  signal?.addEventListener("abort", onAbort, { once: true });
  try {
    return await Promise.race([request(abort.signal), failed.promise]);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", onAbort);
  }
}

export function statusCodeOf(error: unknown): number | undefined {
  return (error as { readonly statusCode?: number }).statusCode;
}

export async function unlessMissing<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (statusCodeOf(error) === 404) return undefined;
    throw error;
  }
}

/** Ignores "not found", "already stopped" and "removal in progress". */
export async function unlessDone(call: Promise<unknown>): Promise<void> {
  try {
    await unlessMissing(call);
  } catch (error) {
    if (statusCodeOf(error) !== 304 && !String(error).includes("is already in progress")) throw error;
  }
}

/** The values of a stream of JSON lines. */
export async function* jsonLines<T>(stream: Readable): AsyncGenerator<T> {
  let rest = "";
  for await (const chunk of stream.setEncoding("utf8") as AsyncIterable<string>) {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) if (line.trim() !== "") yield JSON.parse(line) as T;
  }
  if (rest.trim() !== "") yield JSON.parse(rest) as T;
}
