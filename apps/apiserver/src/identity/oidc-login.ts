// Connects the OIDC verifier to its provider over HTTPS.
import { connectionFailureText, parseUntrustedJson } from "@triarch/base";
import { type OidcEnvironment, type OidcSettings, oidcVerifier, type TokenVerifier } from "@triarch/auth";
import { outboundAgent, outboundRequest } from "@triarch/outbound";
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
      logger.warn(
        { issuer: settings.issuerUrl, error: connectionFailureText(error) },
        "cannot fetch the OIDC provider's keys",
      ),
  });
}

async function getJson(url: string, ca: string | undefined): Promise<unknown> {
  const agent = outboundAgent("https:", ca === undefined ? {} : { ca: [ca] });
  try {
    const response = await outboundRequest(url, { agent, signal: AbortSignal.timeout(requestTimeoutMs) });
    if (response.statusCode !== 200) throw new Error(`${url} returned HTTP ${response.statusCode ?? 0}`);
    const chunks: Buffer[] = [];
    let sizeBytes = 0;
    for await (const chunk of response as AsyncIterable<Buffer>) {
      sizeBytes += chunk.length;
      if (sizeBytes > responseBytesMax) throw new Error(`${url} returned more than ${responseBytesMax} bytes`);
      chunks.push(chunk);
    }
    return parseUntrustedJson(new TextDecoder().decode(Buffer.concat(chunks)));
  } finally {
    agent.destroy();
  }
}
