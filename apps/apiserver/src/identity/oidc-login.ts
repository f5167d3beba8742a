// Connects the OIDC verifier to its provider over HTTPS.
import { parseUntrustedJson } from "@triarch/base";
import { Agent, request } from "undici";
import { type OidcEnvironment, type OidcSettings, oidcVerifier, type TokenVerifier } from "@triarch/auth";
import type { Logger } from "@triarch/telemetry";

const requestTimeoutMs = 5_000;
const responseBytesMax = 1024 * 1024;

/** Creates the verifier of ID tokens. Provider failures are logged, because clients only see 401. */
export function oidcLogin(
  settings: OidcSettings,
  { logger, ...environment }: Pick<OidcEnvironment, "audiences" | "clock"> & { readonly logger: Logger },
): TokenVerifier {
  return oidcVerifier(settings, {
    ...environment,
    getJson: (url) => getJson(url, settings.caPem),
    onProviderError: (error) =>
      logger.warn({ issuer: settings.issuerUrl, error: String(error) }, "cannot fetch the OIDC provider's keys"),
  });
}

async function getJson(url: string, ca: string | undefined): Promise<unknown> {
  const dispatcher = new Agent({ maxResponseSize: responseBytesMax, connect: { ca } });
  try {
    const { statusCode, body } = await request(url, { dispatcher, signal: AbortSignal.timeout(requestTimeoutMs) });
    const text = await body.text();
    if (statusCode !== 200) throw new Error(`${url} returned HTTP ${statusCode}`);
    return parseUntrustedJson(text);
  } finally {
    await dispatcher.destroy();
  }
}
