// The one request between guards: GET /run names the current run, and DELETE /run/ID ends it first. Both sides present
// their kubelet's certificates.
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { isIPv6, type AddressInfo } from "node:net";
import type { PeerCertificate, TLSSocket } from "node:tls";
import type { Witness } from "@triarch/failover";
import { limitConnections } from "@triarch/listener";
import { clientCertificateOf, followTlsFiles, trustEveryCa } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";

export interface WitnessFiles {
  readonly tlsCert: string;
  readonly tlsKey: string;
  readonly clientCert: string;
  readonly clientKey: string;
  readonly ca: string;
}

export interface WitnessResponse {
  readonly node: string;
  /** Absent while the guard is stopping. */
  readonly run?: string | undefined;
}

/** @param ending a run to end. @returns undefined unless that node's guard has responded */
export type Ask = (witness: Witness, ending: string | undefined) => Promise<WitnessResponse | undefined>;

const timeoutMs = 2_000;
/** In an outage every other node calls, each with a bounded number of requests. */
const connectionsMax = 1_024;
const responseBytesMax = 1_024;

export async function serveWitness(
  platform: Platform,
  options: WitnessFiles & { readonly host: string; readonly port: number; readonly logger: Logger },
  testify: (ending: string | undefined) => WitnessResponse,
): Promise<AsyncDisposable & { readonly port: number }> {
  const { tlsCert: certificateFile, tlsKey: keyFile, ca: clientCaFile, logger } = options;
  const tls = await readTls(platform, { cert: certificateFile, key: keyFile, ca: clientCaFile });
  const limits = { handshakeTimeout: timeoutMs, headersTimeout: timeoutMs, requestTimeout: timeoutMs };
  const server = platform.network.createHttpsServer(
    { ...tls, ...limits, requestCert: true, rejectUnauthorized: true },
    (request, response) => {
      const isNode = clientCertificateOf(request.socket as TLSSocket)?.organizations.includes("system:nodes") === true;
      const [path, ending] = /^\/run(?:\/(\w+))?$/.exec(request.url ?? "") ?? [];
      const isKnown = path !== undefined && request.method === (ending === undefined ? "GET" : "DELETE");
      response.setHeader("connection", "close");
      if (isNode && isKnown)
        response.setHeader("content-type", "application/json").end(JSON.stringify(testify(ending)));
      else response.writeHead(isNode ? 404 : 403).end();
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

export async function askWitness(
  platform: Platform,
  { clientCert, clientKey, ca }: WitnessFiles,
  { node, address, port }: Witness,
  ending: string | undefined,
): Promise<WitnessResponse | undefined> {
  const url = `https://${isIPv6(address) ? `[${address}]` : address}:${port}/run${ending === undefined ? "" : `/${ending}`}`;
  const checkServerIdentity = (_host: string, { subject }: PeerCertificate): Error | undefined =>
    subject.CN === `system:node:${node}` ? undefined : new Error(`it is not ${node}`);
  try {
    const options = {
      ...(await readTls(platform, { cert: clientCert, key: clientKey, ca })),
      method: ending === undefined ? "GET" : "DELETE",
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
    const found = JSON.parse(text) as WitnessResponse;
    return response.statusCode === 200 && found.node === node ? found : undefined;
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
