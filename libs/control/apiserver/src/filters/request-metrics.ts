// Request counts and durations under kube-apiserver's metric names, so that existing dashboards and alerts work.
// Recording a request costs one map lookup and a few additions; the exposition text is built only for a scrape.
import {
  Buckets,
  familyText,
  labelText,
  NativeBuckets,
  type NativeSeries,
  sampleText,
  type Registry,
} from "@triarch/telemetry";
import type { RequestInfo } from "../request/request-info.ts";
import { InflightRequests } from "./inflight-requests.ts";

/** A request whose response is ready. For a stream, the times end at its first byte. */
export interface FinishedRequest {
  readonly info: RequestInfo;
  readonly code: number;
  readonly seconds: number;
  /** The part of `seconds` that it waited in a queue of priority and fairness. */
  readonly queuedSeconds: number;
  /** Priority and fairness rejected it, or it timed out. */
  readonly isTerminated: boolean;
}

/**
 * Maximum label sets for failed and for served requests. Any client can invent resource names, and is rejected before
 * they are looked up. Beyond the limit, new label sets are counted by verb, scope and code only.
 */
export const labelSetsMax = { failed: 500, served: 5_000 } as const;
/** Maximum combined length of group, version, resource and subresource. No served resource exceeds it. */
const namesLengthMax = 512;
const unnamed = { group: "", version: "", resource: "", subresource: "" } as const;

/** Kubernetes' bucket bounds. Its SLO rules select 1, 5 and 30. */
const sliBounds = [0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1, 1.25, 1.5, 2, 3, 4, 5, 6, 8, 10, 15, 20, 30, 45, 60];
/** Kubernetes' bucket bounds plus finer ones, because most requests would fall into its first bucket. */
const durationBounds = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.25, 0.5, 2.5, ...sliBounds].sort((a, b) => a - b);
const [hour, day] = [3_600, 86_400];
const expiryBounds = [
  ...[0, 0.5, 1, 2, 6, 12].map((hours) => hours * hour),
  ...[1, 2, 4, 7, 30, 90, 180, 360].map((days) => days * day),
];

/** Kubernetes labels a write with its HTTP method. */
const verbLabels = new Map([
  ["create", "POST"],
  ["update", "PUT"],
  ...["get", "list", "watch", "patch", "delete", "deletecollection", "post", "put", "head", "options", "connect"].map(
    (verb) => [verb, verb.toUpperCase()] as const,
  ),
]);

const families = {
  total: { name: "apiserver_request_total", type: "counter", help: "Requests by verb, resource and HTTP status code" },
  terminations: {
    name: "apiserver_request_terminations_total",
    type: "counter",
    help: "Requests that priority and fairness rejected, or that timed out",
  },
  duration: {
    name: "apiserver_request_duration_seconds",
    type: "histogram",
    help: "Time from reading a request until its response is ready",
  },
  sli: {
    name: "apiserver_request_sli_duration_seconds",
    type: "histogram",
    help: "Request duration without the wait in a queue of priority and fairness",
  },
  expiry: {
    name: "apiserver_client_certificate_expiration_seconds",
    type: "histogram",
    help: "Remaining lifetime of the client certificate of each request",
  },
  inflight: {
    name: "apiserver_current_inflight_requests",
    type: "gauge",
    help: "Most requests that executed at once during the last second, without watches",
  },
} as const;

class Series {
  readonly labels: string;
  /** These two are keyed by status code. */
  readonly totals = new Map<number, number>();
  readonly terminations = new Map<number, number>();
  readonly duration = new Buckets(durationBounds);
  readonly sli = new Buckets(sliBounds);
  readonly native = { duration: new NativeBuckets(), sli: new NativeBuckets() };
  /** The limit in `labelSetsMax` that this series counts against. */
  budget: keyof typeof labelSetsMax | undefined;

  constructor(labels: string) {
    this.labels = labels;
  }
}

export class RequestMetrics {
  readonly inflight: InflightRequests;
  readonly #series = new Map<string, Series>();
  readonly #used = { failed: 0, served: 0 };
  readonly #expiry = new Buckets(expiryBounds);

  constructor(registry: Registry, monotonicMs: () => number) {
    this.inflight = new InflightRequests(monotonicMs);
    registry.addCollector(
      (common) => this.#text(common),
      (common) => this.#natives(common),
    );
  }

  observe({ info, code, seconds, queuedSeconds, isTerminated }: FinishedRequest): void {
    const series = this.#named(info, code) ?? this.#unnamed(info);
    series.totals.set(code, (series.totals.get(code) ?? 0) + 1);
    if (isTerminated) series.terminations.set(code, (series.terminations.get(code) ?? 0) + 1);
    // A name sent by an unauthorized client gets one counter line instead of the fifty histogram lines.
    const isMadeUp = series.budget === "failed" && (code === 401 || code === 403);
    const timed = isMadeUp ? this.#unnamed(info) : series;
    timed.duration.observe(seconds);
    timed.sli.observe(seconds - queuedSeconds);
    timed.native.duration.observe(seconds);
    timed.native.sli.observe(seconds - queuedSeconds);
  }

  /** Drops the series of a deleted CustomResourceDefinition, which would otherwise add up to the limit. */
  forget({ group, resource }: { readonly group: string; readonly resource: string }): void {
    for (const [key, { budget }] of this.#series) {
      const [, , ofGroup, , ofResource] = key.split("\0");
      if (ofGroup !== group || ofResource !== resource || budget === undefined) continue;
      this.#series.delete(key);
      this.#used[budget] -= 1;
    }
  }

  observeCertificate(remainingSeconds: number): void {
    this.#expiry.observe(remainingSeconds);
  }

  #named(info: RequestInfo, code: number): Series | undefined {
    if (info.kind === "path" || code === 404) return undefined;
    const { group, version, resource, subresource } = info;
    const [verb, scope] = [verbOf(info), scopeOf(info)];
    const key = `${verb}\0${scope}\0${group}\0${version}\0${resource}\0${subresource}`;
    const budget = code >= 400 ? "failed" : "served";
    let series = this.#series.get(key);
    if (series?.budget === "served" || series?.budget === budget) return series;
    if (key.length > namesLengthMax || this.#used[budget] >= labelSetsMax[budget]) return series;
    if (series === undefined) {
      series = new Series(labelText({ verb, group, version, resource, subresource, scope }));
      this.#series.set(key, series);
    } else {
      this.#used.failed -= 1;
    }
    series.budget = budget;
    this.#used[budget] += 1;
    return series;
  }

  #unnamed(info: RequestInfo): Series {
    const [verb, scope] = [verbOf(info), scopeOf(info)];
    const key = `${verb}\0${scope}\0\0\0\0`;
    const known = this.#series.get(key);
    if (known !== undefined) return known;
    const series = new Series(labelText({ verb, ...unnamed, scope }));
    series.budget = "served";
    this.#series.set(key, series);
    return series;
  }

  #natives(common: string): readonly NativeSeries[] {
    return [...this.#series.values()].flatMap(({ labels, native }) =>
      (["duration", "sli"] as const).map((family) => ({
        name: families[family].name,
        labels: common === "" ? labels : `${labels},${common}`,
        buckets: native[family],
      })),
    );
  }

  #text(common: string): string {
    const withCommon = (labels: string): string => (common === "" ? labels : `${labels},${common}`);
    const all = [...this.#series.values()];
    const counter = (family: "total" | "terminations", countsOf: (series: Series) => Map<number, number>): string => {
      const lines = all.flatMap((series) =>
        [...countsOf(series)].map(([code, count]) =>
          sampleText(families[family].name, withCommon(`${series.labels},code="${code}"`), count),
        ),
      );
      return familyText(families[family], lines);
    };
    const histogram = (family: "duration" | "sli"): string =>
      familyText(
        families[family],
        all.map((series) => series[family].text(families[family].name, withCommon(series.labels))),
      );
    const inflight = Object.entries(this.inflight.peaks()).map(([kind, peak]) =>
      sampleText(families.inflight.name, withCommon(`request_kind="${kind}"`), peak),
    );
    return [
      counter("total", (series) => series.totals),
      counter("terminations", (series) => series.terminations),
      histogram("duration"),
      histogram("sli"),
      familyText(families.expiry, [this.#expiry.text(families.expiry.name, common)]),
      familyText(families.inflight, inflight),
    ].join("");
  }
}

function verbOf({ verb }: RequestInfo): string {
  return verbLabels.get(verb) ?? "other";
}

/** The `scope` label. The latency SLOs differ by scope. */
function scopeOf(info: RequestInfo): string {
  if (info.kind === "path") return "";
  if (info.name !== "" || info.verb === "create") return "resource";
  return info.namespace === "" ? "cluster" : "namespace";
}
