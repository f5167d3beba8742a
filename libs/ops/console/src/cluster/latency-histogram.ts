// Request rates and latencies from two scrapes of an API server's metrics. Pure.

/** The cumulative number of requests by the upper bound of their duration in seconds. `Infinity` has them all. */
export type Histogram = ReadonlyMap<number, number>;

const bucketLine = /^apiserver_request_duration_seconds_bucket\{(.*)\} (\S+)$/gm;
/** These last as long as their clients want. */
const longRunning = /\bverb="(WATCH|CONNECT)"/;

/** Sums the series of all verbs and resources. */
export function parseHistogram(metrics: string): Histogram {
  const counts = new Map<number, number>();
  for (const [, labels = "", count] of metrics.matchAll(bucketLine)) {
    const bound = /(?:^|,)le="([^"]+)"/.exec(labels)?.[1];
    if (bound === undefined || longRunning.test(labels)) continue;
    const seconds = bound === "+Inf" ? Infinity : Number(bound);
    counts.set(seconds, (counts.get(seconds) ?? 0) + Number(count));
  }
  return counts;
}

export function totalOf(histogram: Histogram): number {
  return histogram.get(Infinity) ?? 0;
}

/** A server that has restarted counts from zero. */
export function increase(before: Histogram, after: Histogram): Histogram {
  if (totalOf(after) < totalOf(before)) return after;
  return new Map([...after].map(([bound, count]) => [bound, Math.max(0, count - (before.get(bound) ?? 0))]));
}

export function sum(histograms: readonly Histogram[]): Histogram {
  const counts = new Map<number, number>();
  for (const [bound, count] of histograms.flatMap((histogram) => [...histogram]))
    counts.set(bound, (counts.get(bound) ?? 0) + count);
  return counts;
}

/** Interpolates within a bucket, as Prometheus does. @returns null without a request */
export function quantileMs(histogram: Histogram, share: number): number | null {
  const rank = share * totalOf(histogram);
  if (rank === 0) return null;
  let lower = { bound: 0, count: 0 };
  for (const [bound, count] of [...histogram].sort(([left], [right]) => left - right)) {
    if (count >= rank && bound !== Infinity)
      return 1_000 * (lower.bound + ((bound - lower.bound) * (rank - lower.count)) / (count - lower.count));
    if (bound !== Infinity) lower = { bound, count };
  }
  return 1_000 * lower.bound;
}
