// The client for kubelets: it finds a node's address and connects with our client certificate.
import { Agent, errors, request, type buildConnector, type Dispatcher } from "undici";
import type { Readable } from "node:stream";
import {
  componentPorts,
  hostAddresses,
  isObject,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import { hostOf } from "../tunnel/proxy-target.ts";
import type { UpstreamTls } from "../tunnel/upstream-upgrade.ts";

export interface KubeletCredentials {
  readonly certificatePem: string;
  readonly keyPem: string;
  /** The CA of the kubelets' certificates. If undefined they are not verified, which is also Kubernetes' default. */
  readonly caPem: string | undefined;
}

export interface KubeletResponse {
  readonly statusCode: number;
  readonly body: Readable;
}

export interface KubeletAccess {
  /** @throws Error when the kubelet can't be reached */
  get(node: JsonObject, path: string, signal: AbortSignal): Promise<KubeletResponse>;
  /** Returns `https://HOST:PORT`. @throws Error if the node has reported no address */
  urlOf(node: JsonObject): string;
  /** Our client certificate and the CA that kubelets are verified against. */
  readonly tls: UpstreamTls;
  readonly dispatcher: Dispatcher;
  close(): Promise<void>;
}

const addressTypes = ["InternalIP", "ExternalIP", "Hostname"];
const connectTimeoutMs = 5_000;
/** How long to wait for the response headers. The body has no timeout. */
const headersTimeoutMs = 30_000;
/** As in undici. A body has no timeout, so only the probes end the stream from a machine that is off. */
const keepAliveDelayMs = 60_000;
const connectionsPerNodeMax = 128;

/** `credentials` is read for each new connection, so a renewed certificate takes effect. */
export function kubeletAccess(platform: Platform, credentials: KubeletCredentials): KubeletAccess {
  const currentTls = (): UpstreamTls => ({
    cert: credentials.certificatePem,
    key: credentials.keyPem,
    ...(credentials.caPem === undefined
      ? { rejectUnauthorized: false }
      : { ca: credentials.caPem, allowPartialTrustChain: true }),
  });
  const dispatcher = new Agent(
    platform.network.dispatcherOptions({
      connections: connectionsPerNodeMax,
      headersTimeout: headersTimeoutMs,
      bodyTimeout: 0,
      connect: connectorWith(platform, currentTls),
    }),
  );
  const urlOf = (node: JsonObject): string => `https://${hostOf(nodeAddress(node), kubeletPort(node))}`;
  return {
    get: async (node, path, signal) => {
      const { statusCode, body } = await request(`${urlOf(node)}${path}`, { dispatcher, signal });
      return { statusCode, body };
    },
    urlOf,
    get tls() {
      return currentTls();
    },
    dispatcher,
    close: () => dispatcher.destroy(),
  };
}

/** undici's own would bypass the platform's network. */
function connectorWith({ network, timers }: Platform, currentTls: () => UpstreamTls): buildConnector.connector {
  return ({ hostname: host, port, servername }, done) => {
    const target = { host, port: Number(port || 443), ...(servername && { servername }) };
    const socket = network.connectTls({ ...currentTls(), ...target, ALPNProtocols: ["http/1.1"] });
    const message = `Connect Timeout Error (attempted address: ${host}:${target.port}, timeout: ${connectTimeoutMs}ms)`;
    const timer = timers.after(connectTimeoutMs, () => socket.destroy(new errors.ConnectTimeoutError(message)));
    const onError = (error: Error): void => {
      timer.cancel();
      done(error, null);
    };
    socket.once("error", onError).once("secureConnect", () => {
      timer.cancel();
      done(null, socket.off("error", onError).setNoDelay(true).setKeepAlive(true, keepAliveDelayMs));
    });
  };
}

export function kubeletPort(node: JsonObject): number {
  const endpoint = objectAt(objectAt(objectAt(node, "status") ?? {}, "daemonEndpoints") ?? {}, "kubeletEndpoint");
  return numberAt(endpoint, "Port") || componentPorts.kubelet;
}

/** @throws Error if the node has reported no address */
export function nodeAddress(node: JsonObject): string {
  const [own] = hostAddresses(node);
  if (own !== undefined) return own;
  const addresses = listAt(objectAt(node, "status") ?? {}, "addresses").filter(isObject);
  for (const type of addressTypes) {
    const address = addresses.find((candidate) => candidate["type"] === type);
    if (address !== undefined) return textAt(address, "address");
  }
  const name = textAt(objectAt(node, "metadata"), "name");
  throw new Error(`node ${name} has no address in its status yet`);
}
