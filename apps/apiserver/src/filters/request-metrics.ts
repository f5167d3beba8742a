// Request counts and durations under kube-apiserver's metric names, so that existing dashboards and alerts read them.
import { Counter, Histogram, type Registry } from "@triarch/telemetry";
import type { RequestInfo } from "../request/request-info.ts";

export interface RequestMetrics {
  /** For streams the time until the first byte. */
  observe(info: RequestInfo, code: number, seconds: number): void;
}

/**
 * Sets of labels, of failed requests and of served ones each. Any client can make up names, and is rejected before anybody
 * looks whether they exist; past the bound new ones are counted by verb and code alone.
 */
export const labelSetsMax = { failed: 500, served: 5_000 } as const;
/** Of group, version, resource and subresource together: no name that can be served is longer. */
const namesLengthMax = 512;
const unnamed = { group: "", version: "", resource: "", subresource: "" } as const;

export function requestMetrics(registry: Registry): RequestMetrics {
  const labelNames = ["verb", "group", "version", "resource", "subresource"] as const;
  const total = new Counter({
    name: "apiserver_request_total",
    help: "Requests by verb, resource and HTTP status code",
    labelNames: [...labelNames, "code"],
    registers: [registry],
  });
  const duration = new Histogram({
    name: "apiserver_request_duration_seconds",
    help: "Time from reading a request until its response is ready",
    labelNames: [...labelNames],
    buckets: [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30],
    registers: [registry],
  });
  const known = { failed: new Set<string>(), served: new Set<string>() };
  const namesOf = (info: RequestInfo, code: number): Readonly<Record<keyof typeof unnamed, string>> => {
    if (info.kind === "path" || code === 404) return unnamed;
    const { verb, group, version, resource, subresource } = info;
    const key = JSON.stringify([verb, group, version, resource, subresource]);
    const outcome = code >= 400 ? "failed" : "served";
    if (known.served.has(key) || known[outcome].has(key)) return info;
    if (key.length > namesLengthMax || known[outcome].size >= labelSetsMax[outcome]) return unnamed;
    known[outcome].add(key);
    return info;
  };
  return {
    observe: (info, code, seconds) => {
      const verb = info.verb.toUpperCase();
      const { group, version, resource, subresource } = namesOf(info, code);
      total.inc({ verb, group, version, resource, subresource, code });
      duration.observe({ verb, group, version, resource, subresource }, seconds);
    },
  };
}
