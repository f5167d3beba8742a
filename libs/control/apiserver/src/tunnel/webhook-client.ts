// Calls webhooks with JSON over TLS, at a URL or a Service endpoint. Each CA has its own connection pool, so a webhook
// is never trusted on the basis of another's certificate. Only a URL may be reached through a proxy.
import { findResource, parseJson } from "@triarch/api";
import {
  exactJson,
  type JsonObject,
  type JsonValue,
  type MutatingWebhook,
  StatusError,
  typed,
} from "@triarch/apimachinery";
import { assertDefined, connectionFailureText, type Rng } from "@triarch/base";
import { Agent, request } from "undici";
import { type ResourceStore, StorageError } from "@triarch/api-storage";
import { outboundAgent, outboundRequest, trustedCertificates, type OutboundRequest } from "@triarch/net";
import type { Platform } from "@triarch/platform";
import { cleanPath, cleanUrl, redirectChainMax, redirectTarget } from "../request/webhook-url.ts";
import { Agents } from "./agents.ts";
import { hostOf } from "./proxy-target.ts";
import { resolveBackend } from "./service-resolver.ts";

export type WebhookClientConfig = MutatingWebhook["clientConfig"];

export interface WebhookClient {
  /** @throws WebhookCallError */
  post(config: WebhookClientConfig, document: JsonObject, timeoutMs: number): Promise<JsonValue>;
  /** `post` for a caller that encodes and decodes on another thread. @throws WebhookCallError */
  postText(config: WebhookClientConfig, body: string, timeoutMs: number): Promise<WebhookText>;
  close(): Promise<void>;
}

export interface WebhookText {
  readonly text: string;
  /** The request, as messages name it. */
  readonly shown: string;
}

/** The webhook gave no usable response. `message` is shown to clients. */
export class WebhookCallError extends Error {
  override readonly name = "WebhookCallError";
}

const connectionsPerAddressMax = 32;
const answerBytesMax = 3 * 1024 * 1024;

interface Target {
  readonly origin: string;
  readonly path: string;
  /** The host name that the webhook's certificate must match. */
  readonly host: string;
}

interface WebhookResponse {
  readonly statusCode: number | undefined;
  readonly headers: { readonly location?: string | string[] | undefined };
  readonly body: AsyncIterable<Uint8Array>;
}

export function webhookClient(
  platform: Platform,
  parts: { readonly store: ResourceStore; readonly rng: Rng },
): WebhookClient {
  const agents = new Agents(makeAgent);
  const urlAgents = new Agents((caBundle) => makeUrlAgent(platform, caBundle));
  const postText: WebhookClient["postText"] = async (config, body, timeoutMs) => {
    const { origin, path, host } = await findTarget(parts, config);
    const url = `${origin}${path}${path.includes("?") ? "&" : "?"}timeout=${Math.ceil(timeoutMs / 1000)}s`;
    const shown = `Post "https://${host}${url.slice(origin.length)}"`;
    try {
      const caBundle = config.caBundle ?? "";
      const options = {
        method: "POST",
        headers: { host, "content-type": "application/json", accept: "application/json" },
        body,
        signal: platform.timers.timeout(timeoutMs),
      };
      const { statusCode, text } = await postWithRedirects(new URL(url), (target) =>
        config.service === undefined
          ? urlAgents.get(caBundle).request(target, options)
          : request(target, { ...options, dispatcher: agents.get(caBundle) }),
      );
      if (statusCode >= 200 && statusCode < 300) return { text, shown };
      throw new WebhookCallError(
        `the server responded with status ${statusCode}: ${JSON.stringify(text.slice(0, 200))}`,
      );
    } catch (error) {
      if (error instanceof WebhookCallError) throw error;
      const isLate = error instanceof Error && error.name === "TimeoutError";
      const why = isLate ? "context deadline exceeded" : connectionFailureText(error);
      throw new WebhookCallError(`${shown}: ${why}`, { cause: error });
    }
  };
  return {
    post: postingJson(postText),
    postText,
    close: async () => void (await Promise.all([agents.close(), urlAgents.close()])),
  };
}

export function postingJson(postText: WebhookClient["postText"]): WebhookClient["post"] {
  return async (config, document, timeoutMs) => {
    const { text, shown } = await postText(config, exactJson(document), timeoutMs);
    try {
      return parseJson(text, { findDuplicates: false }).value;
    } catch (cause) {
      throw new WebhookCallError(`${shown}: ${connectionFailureText(cause)}`, { cause });
    }
  };
}

async function postWithRedirects(
  firstUrl: URL,
  post: (url: string) => Promise<WebhookResponse>,
): Promise<{ readonly statusCode: number; readonly text: string }> {
  let url = firstUrl;
  for (let sent = 0; sent < redirectChainMax; sent++) {
    const { statusCode = 0, headers, body } = await post(url.href);
    const text = await readText(body);
    const target = redirectTarget({ method: "POST", url }, { statusCode, location: headers.location });
    if (target === undefined) return { statusCode, text };
    url = target;
  }
  throw new WebhookCallError(`stopped after ${redirectChainMax} redirects`);
}

function decodeBundle(caBundle: string): string[] {
  return [Buffer.from(caBundle, "base64").toString()];
}

function makeAgent(caBundle: string): Agent {
  const ca = caBundle === "" ? trustedCertificates() : decodeBundle(caBundle);
  return new Agent({ connections: connectionsPerAddressMax, connect: { ca, allowPartialTrustChain: true } });
}

function makeUrlAgent(platform: Platform, caBundle: string) {
  const agent = outboundAgent("https:", { ...(caBundle === "" ? {} : { ca: decodeBundle(caBundle) }), platform });
  agent.maxSockets = connectionsPerAddressMax;
  return {
    request: async (url: string, options: Omit<OutboundRequest, "agent">) => {
      const body = await outboundRequest(url, { ...options, agent }, { platform });
      return { statusCode: body.statusCode, headers: body.headers, body };
    },
    // The agent closes its connections when they are idle.
    close: async () => undefined,
    destroy: async () => agent.destroy(),
  };
}

async function readText(body: AsyncIterable<Uint8Array>): Promise<string> {
  const parts: Uint8Array[] = [];
  let length = 0;
  for await (const part of body) {
    length += part.length;
    if (length > answerBytesMax) throw new WebhookCallError(`the response is larger than ${answerBytesMax} bytes`);
    parts.push(part);
  }
  return Buffer.concat(parts).toString();
}

async function findTarget(
  parts: { readonly store: ResourceStore; readonly rng: Rng },
  { url = "", service }: WebhookClientConfig,
): Promise<Target> {
  if (service === undefined) {
    const { origin, host, pathname, search } = cleanUrl(url);
    return { origin, host, path: pathname + search };
  }
  const { namespace = "", name = "", port = 443, path = "" } = service;
  const services = assertDefined(findResource("", "v1", "services"), "services are not served");
  try {
    const found = await parts.store.get(services, { namespace, name }, { resourceVersion: "0" });
    const place = await resolveBackend({ ...parts, namespace }, typed(found.object()), {
      name,
      port,
      isVerified: true,
    });
    const host = `${name}.${namespace}.svc${port === 443 ? "" : `:${port}`}`;
    return { origin: `https://${hostOf(place.address, place.port ?? port)}`, host, path: cleanPath(path) };
  } catch (error) {
    if (error instanceof StorageError && error.failure.code === "notFound") {
      throw new WebhookCallError(`service "${name}" not found`, { cause: error });
    }
    if (error instanceof StatusError) throw new WebhookCallError(error.message, { cause: error });
    throw error;
  }
}
