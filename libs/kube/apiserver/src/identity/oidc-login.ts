// Connects the verifiers of ID tokens to their providers over HTTPS.
import { connectionFailureText } from "@triarch/base";
import { type OidcEnvironment, type OidcSettings, oidcVerifier, type TokenVerifier } from "@triarch/auth";
import { outboundAgent } from "@triarch/outbound";
import type { Logger } from "@triarch/telemetry";
import { requestJson } from "./request-json.ts";

export type LoginEnvironment = Pick<OidcEnvironment, "audiences" | "clock"> & { readonly logger: Logger };

const requestTimeoutMs = 5_000;

/** Creates the verifier that the `oidc` settings describe. */
export function oidcLogin(settings: OidcSettings, environment: LoginEnvironment): TokenVerifier {
  return oidcVerifier(settings, providerEnvironment(settings, environment));
}

/** Provider failures are logged, because clients only see 401. */
export function providerEnvironment(
  { issuerUrl, caPem }: Pick<OidcSettings, "issuerUrl" | "caPem">,
  { logger, ...environment }: LoginEnvironment,
): OidcEnvironment {
  return {
    ...environment,
    getJson: async (url) => {
      const agent = outboundAgent("https:", caPem === undefined ? {} : { ca: [caPem] });
      return requestJson(url, { agent, signal: AbortSignal.timeout(requestTimeoutMs) }).finally(() => agent.destroy());
    },
    onProviderError: (error) =>
      logger.warn({ issuer: issuerUrl, error: connectionFailureText(error) }, "cannot fetch the OIDC provider's keys"),
  };
}
