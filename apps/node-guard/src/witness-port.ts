// The connections between guards. Both sides present their kubelet's certificates.
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { isIPv6, type AddressInfo } from "node:net";
import type { PeerCertificate, TLSSocket } from "node:tls";
import type { Call, GuardRequest, GuardResponse } from "@triarch/failover";
import { limitConnections } from "@triarch/net";
import { clientCertificateOf, followTlsFiles, trustEveryCa } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { decodeRequest, encodeRequest } from "./wire.ts";

export interface WitnessFiles {
  readonly tlsCert: string;
  readonly tlsKey: string;
  readonly clientCert: string;
  readonly clientKey: string;
  readonly ca: string;
}

export interface WitnessOptions extends WitnessFiles {
  readonly timeoutMs: number;
}

const nodePrefix = "system:node:";
/** In an outage every other node calls, each with a bounded number of requests. */
const connectionsMax = 1_024;
const responseBytesMax = 1_024;

export async function serveWitness(
  platform: Platform,
  options: WitnessOptions & { readonly host: string; readonly port: number; readonly logger: Logger },
  serve: (caller: string, request: GuardRequest) => Promise<GuardResponse>,
): Promise<AsyncDisposable & { readonly port: number }> {
  const { tlsCert: certificateFile, tlsKey: keyFile, ca: clientCaFile, logger, timeoutMs } = options;
  const tls = await readTls(platform, { cert: certificateFile, key: keyFile, ca: clientCaFile });
  const limits = { handshakeTimeout: timeoutMs, headersTimeout: timeoutMs, requestTimeout: timeoutMs };
  const server = platform.network.createHttpsServer(
    { ...tls, ...limits, requestCert: true, rejectUnauthorized: true },
    (request, response) => {
      const { organizations = [], commonName = "" } = clientCertificateOf(request.socket as TLSSocket) ?? {};
      const isNode = organizations.includes("system:nodes") && commonName.startsWith(nodePrefix);
      const decoded = decodeRequest(request);
      response.setHeader("connection", "close");
      if (!isNode || decoded === undefined) return void response.writeHead(isNode ? 404 : 403).end();
      serve(commonName.slice(nodePrefix.length), decoded).then(
        (body) => response.setHeader("content-type", "application/json").end(JSON.stringify(body)),
        (error: unknown) => {
          logger.warn({ error }, "cannot record a release");
          response.writeHead(503).end();
        },
      );
    },
  );
  trustEveryCa(server);
  limitConnections(server, connectionsMax);
  await once(server.listen(options.port, options.host), "listening");
  const onError = (error: unknown): void => logger.warn({ error }, "cannot reload the serving certificate");
  const renewals = followTlsFiles(
    platform,
    server,
    { certificateFile, keyFile, clientCaFile },
    { clientCa: tls.ca, onError },
  );
  return {
    port: (server.address() as AddressInfo).port,
    [Symbol.asyncDispose]: async () => {
      renewals.close();
      server.close().closeAllConnections();
    },
  };
}

/** @returns undefined unless that node's guard has responded */
export async function callWitness(
  platform: Platform,
  { clientCert, clientKey, ca, timeoutMs }: WitnessOptions,
  { witness: { node, address, port }, request }: Omit<Call, "sentAtMs">,
): Promise<GuardResponse | undefined> {
  const { method, path, headers } = encodeRequest(request);
  const url = `https://${isIPv6(address) ? `[${address}]` : address}:${port}${path}`;
  const checkServerIdentity = (_host: string, { subject }: PeerCertificate): Error | undefined =>
    subject.CN === nodePrefix + node ? undefined : new Error(`it is not ${node}`);
  try {
    const options = {
      ...(await readTls(platform, { cert: clientCert, key: clientKey, ca })),
      method,
      headers,
      agent: false,
      allowPartialTrustChain: true,
      checkServerIdentity,
      signal: platform.timers.timeout(timeoutMs),
    };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      platform.network.request(url, options, resolve).on("error", reject).end();
    });
    let text = "";
    for await (const chunk of response) {
      text += String(chunk);
      if (text.length > responseBytesMax) return undefined;
    }
    const found = JSON.parse(text) as GuardResponse;
    return response.statusCode === 200 && found.node === node && Array.isArray(found.liveIds ?? []) ? found : undefined;
  } catch {
    return undefined;
  }
}

async function readTls(
  { files }: Platform,
  paths: Record<"cert" | "key" | "ca", string>,
): Promise<Record<"cert" | "key" | "ca", string>> {
  const read = (path: string): Promise<string> => files.readFile(path, "utf8");
  return { cert: await read(paths.cert), key: await read(paths.key), ca: await read(paths.ca) };
}
