// /metrics and /metrics/slis for clients on the network: TLS, and a bearer token that RBAC allows to `get` the path.
import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { delegatedAuth, type DelegatedAuth } from "@triarch/auth";
import { utf8Text, type Clock } from "@triarch/base";
import { limitConnections } from "@triarch/net";
import { watchKeyPair, type KeyPairPaths } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { KubeClient } from "../types.ts";

const connectionsMax = 256;
/** The time that a client has for its TLS handshake, and again for each whole request. */
const receiveTimeoutMs = 10_000;
const reviewTimeoutMs = 10_000;
/**
 * Beyond this, a request that needs a review fails. Reviews share the component's client and its priority level, and
 * invalid tokens must not delay the renewal of its Lease.
 */
export const reviewsInFlightMax = 4;

export interface MetricsServerOptions {
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  readonly tlsFiles: KeyPairPaths;
  /** Sends the TokenReviews and SubjectAccessReviews. */
  readonly client: Pick<KubeClient, "raw">;
  /** The content of each path. */
  readonly pages: ReadonlyMap<string, () => string | Promise<string>>;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface MetricsServer {
  readonly port: number;
  close(): Promise<void>;
}

/** @throws Error with `code` EADDRINUSE or EADDRNOTAVAIL, or that of a certificate file that cannot be read */
export async function startMetricsServer(platform: Platform, options: MetricsServerOptions): Promise<MetricsServer> {
  const { tlsFiles, logger } = options;
  const auth = delegatedAuth({ clock: options.clock, post: reviewSender(platform, options.client) });
  const server = platform.network.createHttpsServer(
    {
      cert: await platform.files.readFile(tlsFiles.certificateFile),
      key: await platform.files.readFile(tlsFiles.keyFile),
      handshakeTimeout: receiveTimeoutMs,
      headersTimeout: receiveTimeoutMs,
      requestTimeout: receiveTimeoutMs,
      connectionsCheckingInterval: receiveTimeoutMs / 10,
    },
    (request, response) => {
      handle(options, auth, request, response).catch((error: unknown) => {
        logger.warn({ error }, "failed to collect metrics");
        respond(response, 500, "failed to collect metrics; see the component's log\n");
      });
    },
  );
  limitConnections(server, connectionsMax);
  await once(server.listen(options.port, options.host), "listening");
  const renewals = watchKeyPair(
    tlsFiles,
    {
      onChange: ({ certificatePem, keyPem }) => server.setSecureContext({ cert: certificatePem, key: keyPem }),
      onError: (error) => logger.warn({ error }, "cannot reload the serving certificate"),
    },
    { platform },
  );
  return {
    port: (server.address() as AddressInfo).port,
    close: async () => {
      renewals.close();
      const closed = once(server.close(), "close");
      server.closeAllConnections();
      await closed;
    },
  };
}

async function handle(
  { pages }: MetricsServerOptions,
  auth: DelegatedAuth,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const [path = ""] = (request.url ?? "").split("?");
  const page = pages.get(path);
  if (page === undefined) return respond(response, 404, "404 page not found\n");
  if (request.method !== "GET") return respond(response, 405, "only GET is allowed\n");
  const credentials = { certificate: undefined, authorization: request.headers.authorization };
  const decision = await auth(credentials, { kind: "path", verb: "get", path });
  if (!decision.allowed) return respond(response, decision.code, `${decision.message}\n`);
  respond(response, 200, await page(), "text/plain; version=0.0.4; charset=utf-8");
}

function reviewSender(
  platform: Platform,
  client: MetricsServerOptions["client"],
): (path: string, body: object) => Promise<unknown> {
  let inFlight = 0;
  return async (path, body) => {
    if (inFlight >= reviewsInFlightMax) throw new Error("too many reviews are in flight");
    inFlight += 1;
    try {
      const response = await client.raw({
        method: "POST",
        path,
        body,
        signal: platform.timers.timeout(reviewTimeoutMs),
      });
      if (response.statusCode >= 300) throw new Error(`POST ${path}: HTTP ${response.statusCode}`);
      return JSON.parse(utf8Text(response.body)) as unknown;
    } finally {
      inFlight -= 1;
    }
  };
}

function respond(response: ServerResponse, statusCode: number, body: string, type = "text/plain; charset=utf-8"): void {
  response.writeHead(statusCode, { "content-type": type }).end(body);
}
