// The metrics port on the network serves only clients that the API server authenticates and authorizes.
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import t from "tap";
import { systemClock, utf8 } from "@triarch/base";
import { createCa, issueCertificate } from "@triarch/pki";
import { systemPlatform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";
import {
  reviewsInFlightMax,
  startMetricsServer,
  type MetricsServerOptions,
} from "../../src/component/metrics-server.ts";
import { listenForMetrics, secureListening } from "../../src/component/secure-metrics.ts";

interface Review {
  readonly spec: { token?: string; user?: string; nonResourceAttributes?: { path: string } };
}

const host = "127.0.0.1";
const validity = { nowMs: Date.now(), validityDays: 1 };
const ca = await createCa({ commonName: "test", ...validity });
const pair = await issueCertificate(ca, { commonName: "m1", ipAddresses: [host], usages: ["server"], ...validity });
const folder = t.testdir({ cert: pair.certificatePem, key: pair.keyPem });
let reviews = 0;
let gate: Promise<void> | undefined;
const options: MetricsServerOptions = {
  host,
  port: 0,
  tlsFiles: { certificateFile: join(folder, "cert"), keyFile: join(folder, "key") },
  pages: new Map([
    ["/metrics", () => "up 1\n"],
    ["/metrics/slis", () => "healthy 1\n"],
  ]),
  clock: systemClock,
  logger: silentLogger,
  client: {
    raw: async ({ body }) => {
      reviews += 1;
      await gate;
      const { token = "", user, nonResourceAttributes } = (body as Review).spec;
      const status = {
        authenticated: ["prometheus", "other"].includes(token),
        user: { username: token },
        allowed: user === "prometheus" && nonResourceAttributes?.path === "/metrics",
      };
      return { statusCode: 201, headers: {}, body: utf8(JSON.stringify({ status })) };
    },
  },
};
const server = await startMetricsServer(systemPlatform, options);
t.teardown(() => server.close());

async function scrape(path: string, token?: string): Promise<{ code: number | undefined; body: string }> {
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
  const request = get({ host, port: server.port, path, headers, ca: ca.certificatePem, agent: false });
  const [response] = (await once(request, "response")) as [IncomingMessage];
  return { code: response.statusCode, body: await text(response) };
}

t.test("each path needs its own permission", async (t) => {
  t.strictSame(await scrape("/metrics", "prometheus"), { code: 200, body: "up 1\n" });
  t.match(await scrape("/metrics"), { code: 401 });
  t.match(await scrape("/metrics", "invalid"), { code: 401 });
  t.match(await scrape("/metrics", "other"), { code: 403 });
  t.match(await scrape("/metrics/slis", "prometheus"), { code: 403 });
  t.match(await scrape("/readyz"), { code: 404 });
});

t.test("invalid tokens cause a bounded number of reviews, and do not lock out a known client", async (t) => {
  const opened = Promise.withResolvers<void>();
  gate = opened.promise;
  reviews = 0;
  const scrapes = Array.from({ length: reviewsInFlightMax + 1 }, (_, i) => scrape("/metrics", `token-${i}`));
  t.match(await Promise.race(scrapes), { code: 500 });
  t.match(await scrape("/metrics", "prometheus"), { code: 200 });
  t.equal(reviews, reviewsInFlightMax);
  opened.resolve();
  await Promise.all(scrapes);
});

t.test("a busy port is logged and not fatal", async (t) => {
  const stop = new AbortController();
  const logger = Object.assign(silentLogger.child({}), { warn: () => stop.abort() });
  t.equal(await listenForMetrics(systemPlatform, { ...options, port: server.port, logger }, stop.signal), undefined);
});

t.test("flags", async (t) => {
  t.equal(secureListening({ securePort: 10_259 }), undefined);
  t.equal(secureListening({ metricsAddress: host, securePort: 0 }), undefined);
  t.throws(() => secureListening({ metricsAddress: host, securePort: 10_259 }), /--tls-cert-file/);
});
