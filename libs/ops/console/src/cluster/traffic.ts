// Scrapes the API servers while the overview is open, and keeps the last minutes.
import { systemClock } from "@triarch/base";
import { ApiError } from "@triarch/client";
import type { TrafficPoint } from "@triarch/console-model";
import { OperationError } from "@triarch/reporting";
import type { Connection } from "./connection.ts";
import { increase, parseHistogram, quantileMs, sum, totalOf, type Histogram } from "./latency-histogram.ts";

const pointsMax = 100;

export class TrafficSampler {
  readonly #connection: Connection;
  #last = { atMs: 0, byServer: new Map<string, Histogram>() };
  #points: readonly TrafficPoint[] = [];

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** A server that does not respond is left out of this point. */
  async sample(apiUrls: readonly string[]): Promise<readonly TrafficPoint[]> {
    const scrapes = await Promise.all(apiUrls.map((url) => this.#scrape(url)));
    const current = { atMs: systemClock.monotonicMs(), byServer: new Map(scrapes.flat()) };
    if (current.byServer.size === 0) throw new OperationError("unavailable", "no API server reports its metrics");
    const increases = [...current.byServer].flatMap(([server, after]) => {
      const before = this.#last.byServer.get(server);
      return before === undefined ? [] : [increase(before, after)];
    });
    if (increases.length > 0) {
      const requests = sum(increases);
      const point = {
        atMs: systemClock.nowMs(),
        requestsPerSecond: (1_000 * totalOf(requests)) / (current.atMs - this.#last.atMs),
        p50Ms: quantileMs(requests, 0.5),
        p99Ms: quantileMs(requests, 0.99),
      };
      this.#points = [...this.#points, point].slice(-pointsMax);
    }
    this.#last = current;
    return this.#points;
  }

  /** A URL may be a balancer's, so a server is identified by the time at which it started. */
  async #scrape(url: string): Promise<(readonly [string, Histogram])[]> {
    const response = await this.#connection.getFrom(url, "/metrics").catch(() => undefined);
    if (response?.statusCode === 403) throw new ApiError(403, { message: "this user may not read /metrics" });
    if (response?.statusCode !== 200) return [];
    const startTime = /^process_start_time_seconds (\S+)$/m.exec(response.text)?.[1];
    return [[`${url} ${startTime}`, parseHistogram(response.text)]];
  }
}
