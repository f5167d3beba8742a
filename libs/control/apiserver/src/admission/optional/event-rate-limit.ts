// EventRateLimit: token buckets for writes of Events. Each API server counts on its own.
import { type JsonObject, objectAt, StatusError, textAt, tooManyRequests } from "@triarch/apimachinery";
import { BoundedMap, type Clock } from "@triarch/base";
import type { AdmissionPlugin, AdmissionRequest } from "../admission.ts";

export interface EventLimit {
  readonly type: "Server" | "Namespace" | "User" | "SourceAndObject";
  readonly qps: number;
  readonly burst: number;
  /** Buckets that are kept. The least recently used one is evicted, and starts full again. */
  readonly cacheSize: number;
}

interface Bucket {
  readonly tokens: number;
  readonly atMs: number;
}

export function eventRateLimit(limits: readonly EventLimit[], clock: Clock): AdmissionPlugin {
  const limiters = limits.map((limit) => ({ limit, buckets: new BoundedMap<string, Bucket>(limit.cacheSize) }));
  const validate = (request: AdmissionRequest, event: JsonObject): void => {
    const { group, resource } = request.resource;
    if (resource !== "events" || (group !== "" && group !== "events.k8s.io") || request.dryRun === true) return;
    const exceeded: string[] = [];
    for (const { limit, buckets } of limiters) {
      const key = keyOf(limit, request, event);
      if (!takeToken(limit, buckets, key, clock.monotonicMs())) {
        exceeded.push(`limit reached on type ${limit.type} for key ${key}`);
      }
    }
    if (exceeded.length > 0) throw new StatusError(tooManyRequests(exceeded.join(", ")));
  };
  return {
    name: "EventRateLimit",
    validateCreate: (request) => validate(request, request.object),
    validateUpdate: validate,
  };
}

function takeToken(
  { qps, burst }: EventLimit,
  buckets: BoundedMap<string, Bucket>,
  key: string,
  nowMs: number,
): boolean {
  const bucket = buckets.get(key) ?? { tokens: burst, atMs: nowMs };
  const tokens = Math.min(burst, bucket.tokens + ((nowMs - bucket.atMs) * qps) / 1000);
  buckets.setNewest(key, { tokens: tokens >= 1 ? tokens - 1 : tokens, atMs: nowMs });
  return tokens >= 1;
}

/** A client chooses these fields, so their length must not set the size of the cache. */
const keyPartLengthMax = 256;

function keyOf({ type }: EventLimit, request: AdmissionRequest, event: JsonObject): string {
  switch (type) {
    case "Server":
      return "";
    case "Namespace":
      return request.namespace;
    case "User":
      return request.user.name;
    case "SourceAndObject": {
      const source = objectAt(event, "source") ?? objectAt(event, "deprecatedSource");
      const subject = objectAt(event, "involvedObject") ?? objectAt(event, "regarding");
      return [
        ...["component", "host"].map((field) => textAt(source, field)),
        ...["kind", "namespace", "name", "uid", "apiVersion"].map((field) => textAt(subject, field)),
      ]
        .map((part) => part.slice(0, keyPartLengthMax))
        .join("/");
    }
  }
}
