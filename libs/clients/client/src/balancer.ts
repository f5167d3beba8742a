// Chooses the server for the next request. A failing server is ejected, and probed with exponential back-off until it
// responds. One that reports that it is not ready gets no new work. Clock and randomness are injected.
import { backoffDelayMs, type Clock, type Rng } from "@triarch/base";

/** After this many consecutive failures a server counts as silent. */
const silentFailures = 3;
/** Bounds of the back-off between probes of a failing server. */
const ejectionFirstMs = 100;
const ejectionMaxMs = 2_000;

export interface Server {
  readonly url: string;
  /** Requests and watches in flight. */
  inflight: number;
  /** Consecutive failures. */
  failures: number;
  /** End of its back-off, on the monotonic clock. 0: healthy. */
  ejectedUntilMs: number;
  /** The result of its last `/readyz` probe. */
  ready: boolean;
  /** A probe is overdue or a connection failed, and no probe has succeeded since. */
  suspected?: boolean;
  /** Aborted at ejection, then replaced. */
  ejection: AbortController;
  /** Aborted when it counts as silent, then replaced. */
  silence: AbortController;
}

export class Balancer {
  readonly #clock: Clock;
  readonly #rng: Rng;
  #servers: Server[];

  constructor(urls: readonly string[], options: { readonly clock: Clock; readonly rng: Rng }) {
    this.#clock = options.clock;
    this.#rng = options.rng;
    this.#servers = urls.map(newServer);
  }

  get servers(): readonly Server[] {
    return this.#servers;
  }

  /** Keeps the state of the servers that remain in the list. An empty list can only be a mistake, and is ignored. */
  setServers(urls: readonly string[]): void {
    if (urls.length === 0) return;
    this.#servers = [...new Set(urls)].map(
      (url) => this.#servers.find((server) => server.url === url) ?? newServer(url),
    );
  }

  /**
   * The less busy of two random healthy servers that are not in `tried`; when none is healthy, the most promising one.
   * @returns undefined when all were tried
   */
  pick(tried: ReadonlySet<Server>): Server | undefined {
    const rest = this.#servers.filter((server) => !tried.has(server));
    const healthy = rest.filter(isHealthy);
    if (healthy.length === 0) {
      return rest.reduce<Server | undefined>(
        (best, server) => (best === undefined || isBetter(server, best) ? server : best),
        undefined,
      );
    }
    const first = healthy[this.#rng.int(healthy.length)];
    const second = healthy[this.#rng.int(healthy.length)];
    return first !== undefined && second !== undefined && second.inflight < first.inflight ? second : first;
  }

  succeeded(server: Server): void {
    server.failures = 0;
    server.suspected = false;
    server.ejectedUntilMs = 0;
  }

  /** Records the response to a probe. */
  answered(server: Server, ready: boolean): void {
    this.succeeded(server);
    server.ready = ready;
  }

  /** Ejects the server and aborts its `ejection` signal. */
  failed(server: Server): void {
    const backoffMs = backoffDelayMs(server.failures, { firstMs: ejectionFirstMs, maxMs: ejectionMaxMs });
    server.failures += 1;
    server.ejectedUntilMs = this.#clock.monotonicMs() + backoffMs * (0.75 + this.#rng.next() / 2);
    const ejection = server.ejection;
    server.ejection = new AbortController();
    ejection.abort(new Error(`${server.url} does not respond`));
    if (server.failures % silentFailures !== 0) return;
    const silence = server.silence;
    server.silence = new AbortController();
    silence.abort(new Error(`${server.url} failed ${silentFailures} health checks`));
  }

  /** The servers to probe now: all but those in back-off. */
  due(): readonly Server[] {
    const now = this.#clock.monotonicMs();
    return this.#servers.filter((server) => server.ejectedUntilMs <= now || server.failures === 0);
  }
}

/** Whether the server should get new work. */
export function isHealthy(server: Server): boolean {
  return server.ready && server.failures === 0 && server.suspected !== true;
}

/** During an election no server is ready; one that responds is then a better choice than one that hangs. */
function isBetter(server: Server, other: Server): boolean {
  if (server.ejectedUntilMs !== other.ejectedUntilMs) return server.ejectedUntilMs < other.ejectedUntilMs;
  return server.suspected !== true && other.suspected === true;
}

function newServer(url: string): Server {
  return {
    url,
    inflight: 0,
    failures: 0,
    ejectedUntilMs: 0,
    ready: true,
    ejection: new AbortController(),
    silence: new AbortController(),
  };
}
