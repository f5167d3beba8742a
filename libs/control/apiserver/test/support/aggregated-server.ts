// A small aggregated API server, behind a Service with one endpoint at this machine's address.
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { networkInterfaces } from "node:os";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { TLSSocket } from "node:tls";
import type { Test } from "tap";
import type { JsonObject } from "@triarch/apimachinery";
import { createCa, issueCertificate } from "@triarch/pki";
import type { FrontProxyCredentials } from "../../src/aggregation/front-proxy.ts";
import { testCa, type TestClient } from "./test-server.ts";

/** This machine's non-loopback address, because endpoints must not be loopback. Undefined if it has none. */
export const ownAddress = Object.values(networkInterfaces())
  .flatMap((addresses) => addresses ?? [])
  .find(({ internal, family }) => !internal && family === "IPv4")?.address;

const nowMs = Date.now();
const frontCa = await createCa({ commonName: "front", nowMs, validityDays: 1 });
const client = await issueCertificate(frontCa, {
  commonName: "front-proxy-client",
  usages: ["client"],
  nowMs,
  validityDays: 1,
});
export const frontProxy: FrontProxyCredentials = {
  certificatePem: client.certificatePem,
  keyPem: client.keyPem,
  caPem: frontCa.certificatePem,
};

export const group = "metrics.example.com";

export interface AggregatedServer {
  /** The requests received, except discovery. */
  readonly requests: IncomingMessage[];
  respond: (request: IncomingMessage, response: ServerResponse) => void;
  /** If false, every request gets 500. */
  isHealthy: boolean;
}

const resources = [
  { name: "loads", singularName: "load", namespaced: true, kind: "Load", verbs: ["get", "list"], shortNames: ["ld"] },
  { name: "loads/status", singularName: "", namespaced: true, kind: "Load", verbs: ["get"] },
];

/** Registers it as `v1.metrics.example.com`. @param more of the APIService's spec */
export async function startAggregatedServer(
  t: Test,
  call: TestClient,
  more: JsonObject = { caBundle: Buffer.from(testCa.certificatePem).toString("base64") },
): Promise<AggregatedServer> {
  const { certificatePem, keyPem } = await issueCertificate(testCa, {
    commonName: "loads",
    dnsNames: ["loads.default.svc"],
    usages: ["server"],
    nowMs,
    validityDays: 1,
  });
  const aggregated: AggregatedServer = {
    requests: [],
    respond: (_request, response) => void response.end("{}"),
    isHealthy: true,
  };
  // Real servers negotiate HTTP/2, which would merge repeated group headers. A client that offers it gets no response.
  const ALPNProtocols = ["h2", "http/1.1"];
  const tls = { cert: certificatePem, key: keyPem, ca: frontCa.certificatePem, requestCert: true, ALPNProtocols };
  const server = createServer({ ...tls, rejectUnauthorized: false }, (request, response) => {
    const isKnown = (request.socket as TLSSocket).authorized;
    response.setHeader("content-type", "application/json");
    if (!aggregated.isHealthy || !isKnown) return void response.writeHead(isKnown ? 500 : 401).end();
    if (request.url === `/apis/${group}/v1`) {
      return void response.end(
        JSON.stringify({ kind: "APIResourceList", apiVersion: "v1", groupVersion: `${group}/v1`, resources }),
      );
    }
    aggregated.requests.push(request);
    aggregated.respond(request, response);
  });
  server.on("upgrade", (request, socket) => {
    aggregated.requests.push(request);
    socket.on("error", () => socket.destroy());
    socket.write("HTTP/1.1 101 Switching\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n");
    socket.pipe(socket);
  });
  await new Promise<void>((resolve) => void server.listen(0, ownAddress, resolve));
  t.teardown(() => {
    server.closeAllConnections();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  const made = await Promise.all([
    call("POST", "/api/v1/namespaces/default/services", {
      apiVersion: "v1",
      kind: "Service",
      metadata: { name: "loads" },
      spec: { ports: [{ port: 443 }] },
    }),
    call("POST", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", {
      apiVersion: "discovery.k8s.io/v1",
      kind: "EndpointSlice",
      addressType: "IPv4",
      metadata: { name: "loads-1", labels: { "kubernetes.io/service-name": "loads" } },
      ports: [{ port }],
      endpoints: [{ addresses: [ownAddress ?? ""] }],
    }),
    call("POST", "/apis/apiregistration.k8s.io/v1/apiservices", {
      apiVersion: "apiregistration.k8s.io/v1",
      kind: "APIService",
      metadata: { name: `v1.${group}` },
      spec: {
        group,
        version: "v1",
        groupPriorityMinimum: 100,
        versionPriority: 10,
        service: { namespace: "default", name: "loads" },
        ...more,
      },
    }),
  ]);
  for (const { statusCode, text } of made) if (statusCode !== 201) throw new Error(text);
  return aggregated;
}
