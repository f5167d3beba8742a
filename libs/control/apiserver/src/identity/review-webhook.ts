// Sends TokenReviews or SubjectAccessReviews to one webhook, and caches their results. Failures are never cached.
import { hash } from "node:crypto";
import type { Agent } from "node:http";
import { exactJson, isObject, type JsonObject, type JsonValue, objectAt } from "@triarch/apimachinery";
import { BoundedMap, type Clock, connectionFailureText } from "@triarch/base";
import type { ClusterAccess } from "@triarch/client";
import { outboundAgent } from "@triarch/net";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { cleanUrl } from "../request/webhook-url.ts";
import { requestJson } from "./request-json.ts";
import { withRetries } from "./review-retries.ts";

export type ReviewVersion = "v1" | "v1beta1";

export interface WebhookEndpoint {
  readonly name: string;
  readonly access: ClusterAccess;
  readonly version: ReviewVersion;
  readonly timeoutMs: number;
}

export interface WebhookEnvironment {
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface ReviewType {
  readonly group: string;
  readonly kind: string;
  /** How long a result stays cached. */
  readonly ttlMsOf: (status: JsonObject) => number;
}

/** Beyond this, the oldest result is evicted. */
const cachedReviewsMax = 8_192;
/** Larger results are not cached. */
const cachedStatusBytesMax = 16 * 1024;
/** Beyond this, a review fails at once. Equal reviews share one request. */
const reviewsInFlightMax = 256;
const failureLogIntervalMs = 10_000;

/** Its idle connections close by themselves, and do not keep the process alive, so it needs no clean-up. */
export class ReviewWebhook {
  readonly #platform: Platform;
  readonly #endpoint: WebhookEndpoint;
  readonly #type: ReviewType;
  readonly #environment: WebhookEnvironment;
  readonly #agent: Agent;
  readonly #cache = new BoundedMap<string, { readonly status: JsonObject; readonly untilMs: number }>(cachedReviewsMax);
  readonly #inFlight = new Map<string, Promise<JsonObject | undefined>>();
  #loggedAtMs = -Infinity;

  constructor(platform: Platform, endpoint: WebhookEndpoint, type: ReviewType, environment: WebhookEnvironment) {
    this.#platform = platform;
    this.#endpoint = endpoint;
    this.#type = type;
    this.#environment = environment;
    this.#agent = agentFor(platform, endpoint.access);
  }

  /** @returns the review's status, or undefined if the webhook failed, which is logged */
  async review(spec: JsonObject): Promise<JsonObject | undefined> {
    const { group, kind } = this.#type;
    const body = exactJson({ apiVersion: `${group}/${this.#endpoint.version}`, kind, spec });
    const key = hash("sha256", body);
    const cached = this.#cache.get(key);
    if (cached !== undefined && this.#environment.clock.monotonicMs() < cached.untilMs) return cached.status;
    const running = this.#inFlight.get(key);
    if (running !== undefined) return running;
    if (this.#inFlight.size >= reviewsInFlightMax) return this.#fail(`${reviewsInFlightMax} reviews are in flight`);
    const result = this.#post(body)
      .then((status) => this.#store(key, status))
      .catch((error: unknown) => this.#fail(connectionFailureText(error)))
      .finally(() => this.#inFlight.delete(key));
    this.#inFlight.set(key, result);
    return result;
  }

  async #post(body: string): Promise<JsonObject> {
    const { access, timeoutMs } = this.#endpoint;
    const headers = { "content-type": "application/json", accept: "application/json", ...credentialHeaders(access) };
    const signal = this.#platform.timers.timeout(Math.ceil(timeoutMs));
    const url = cleanUrl(access.servers[0] ?? "").href;
    const send = () => requestJson(this.#platform, url, { agent: this.#agent, method: "POST", headers, body, signal });
    const response = (await withRetries(this.#platform, send, signal)) as JsonValue;
    const status = isObject(response) ? objectAt(response, "status") : undefined;
    if (status === undefined) throw new Error("the response has no status");
    return status;
  }

  #store(key: string, status: JsonObject): JsonObject {
    const ttlMs = this.#type.ttlMsOf(status);
    this.#cache.delete(key);
    if (ttlMs === 0 || exactJson(status).length > cachedStatusBytesMax) return status;
    this.#cache.set(key, { status, untilMs: this.#environment.clock.monotonicMs() + ttlMs });
    return status;
  }

  #fail(error: string): undefined {
    const { clock, logger } = this.#environment;
    if (clock.monotonicMs() - this.#loggedAtMs < failureLogIntervalMs) return undefined;
    this.#loggedAtMs = clock.monotonicMs();
    logger.warn({ webhook: this.#endpoint.name, error }, `a ${this.#type.kind} webhook failed`);
    return undefined;
  }
}

function agentFor(platform: Platform, access: ClusterAccess): Agent {
  const {
    servers,
    caPem,
    clientCertificatePem: cert,
    clientKeyPem: key,
    tlsServerName,
    insecureSkipTlsVerify,
  } = access;
  return outboundAgent(servers[0]?.startsWith("https:") === true ? "https:" : "http:", {
    ...(caPem !== undefined && { ca: [caPem] }),
    ...(cert !== undefined && key !== undefined && { clientCertificate: { cert, key } }),
    tls: {
      rejectUnauthorized: !insecureSkipTlsVerify,
      ...(tlsServerName !== undefined && { servername: tlsServerName }),
    },
    platform,
  });
}

function credentialHeaders({ token, basicAuth }: ClusterAccess): Readonly<Record<string, string>> {
  if (token !== undefined) return { authorization: `Bearer ${token}` };
  if (basicAuth === undefined) return {};
  return { authorization: `Basic ${Buffer.from(`${basicAuth.username}:${basicAuth.password}`).toString("base64")}` };
}
