import { Agent as HttpAgent } from "node:http";
import { Agent as HttpsAgent } from "node:https";
import { createSecureContext, getCACertificates, type SecureContext } from "node:tls";
import { proxyEnvOf } from "./proxy-settings.ts";

export interface OutboundOptions {
  /** PEM certificates that replace every other CA. */
  readonly ca?: readonly string[];
  /** PEM certificates that are trusted beside Node's and the system's. Ignored with `ca`. */
  readonly extraCa?: readonly string[];
  /** PEM. Presented to servers that request a certificate. */
  readonly clientCertificate?: { readonly cert: string; readonly key: string };
  /** As a kubeconfig's `tls-server-name` and `insecure-skip-tls-verify`. */
  readonly tls?: { readonly servername?: string; readonly rejectUnauthorized?: boolean };
  /** Holds the proxy variables; `process.env` by default. */
  readonly env?: NodeJS.ProcessEnv;
  /** Replaces the hosts that never use the proxy: by default loopback and the names of Services. */
  readonly alwaysDirect?: readonly string[];
}

/** Closes an unused connection, and a tunnel to which the proxy does not respond. It never cuts a request. */
const idleTimeoutMs = 30_000;

/** Parsing some hundred certificates takes tens of milliseconds, so agents without CAs of their own share this. */
let sharedContext: SecureContext | undefined;

/**
 * Creates a keep-alive agent that honours the proxy variables. The caller destroys it.
 * @throws ProxySettingError
 */
export function outboundAgent(protocol: "http:" | "https:", options: OutboundOptions = {}): HttpAgent {
  const common = {
    keepAlive: true,
    timeout: idleTimeoutMs,
    proxyEnv: proxyEnvOf(protocol, options.env ?? process.env, options.alwaysDirect),
  };
  if (protocol === "http:") return new HttpAgent(common);
  return new HttpsAgent({ ...common, ...options.tls, secureContext: secureContextOf(options) });
}

/** Node's CAs, those of NODE_EXTRA_CA_CERTS, and the system's. */
export function trustedCertificates(): string[] {
  return [...new Set([...getCACertificates("default"), ...getCACertificates("system")])];
}

function secureContextOf({ ca, extraCa = [], clientCertificate }: OutboundOptions): SecureContext {
  // As in Go, every certificate in `ca` is a trust anchor, whether or not it is a self-signed root.
  const trusting = (anchors: readonly string[]): SecureContext =>
    createSecureContext({ ...clientCertificate, ca: [...anchors], allowPartialTrustChain: true });
  if (ca !== undefined) return trusting(ca);
  if (extraCa.length > 0 || clientCertificate !== undefined) return trusting([...trustedCertificates(), ...extraCa]);
  sharedContext ??= trusting(trustedCertificates());
  return sharedContext;
}
