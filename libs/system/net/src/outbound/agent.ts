import type { Agent as HttpAgent } from "node:http";
import { getCACertificates, type SecureContext } from "node:tls";
import { perPlatform, type Platform, type WithPlatform } from "@triarch/platform";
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
const sharedContextOf = perPlatform((platform) => trusting(platform, trustedCertificates()));

/**
 * Creates a keep-alive agent that honours the proxy variables. The caller destroys it.
 * @throws ProxySettingError
 */
export function outboundAgent(
  protocol: "http:" | "https:",
  { platform, ...options }: WithPlatform & OutboundOptions,
): HttpAgent {
  const common = {
    keepAlive: true,
    timeout: idleTimeoutMs,
    proxyEnv: proxyEnvOf(protocol, options.env ?? platform.process.env, options.alwaysDirect),
  };
  if (protocol === "http:") return platform.network.createHttpAgent(common);
  return platform.network.createHttpsAgent({
    ...common,
    ...options.tls,
    secureContext: secureContextOf(platform, options),
  });
}

/** Node's CAs, those of NODE_EXTRA_CA_CERTS, and the system's. */
export function trustedCertificates(): string[] {
  return [...new Set([...getCACertificates("default"), ...getCACertificates("system")])];
}

function secureContextOf(platform: Platform, { ca, extraCa = [], clientCertificate }: OutboundOptions): SecureContext {
  if (ca !== undefined) return trusting(platform, ca, clientCertificate);
  if (extraCa.length === 0 && clientCertificate === undefined) return sharedContextOf(platform);
  return trusting(platform, [...trustedCertificates(), ...extraCa], clientCertificate);
}

/** As in Go, every certificate in `anchors` is a trust anchor, whether or not it is a self-signed root. */
function trusting(
  platform: Platform,
  anchors: readonly string[],
  clientCertificate?: OutboundOptions["clientCertificate"],
): SecureContext {
  return platform.network.createSecureContext({ ...clientCertificate, ca: [...anchors], allowPartialTrustChain: true });
}
