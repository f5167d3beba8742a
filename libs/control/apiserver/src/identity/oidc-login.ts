// Connects the verifiers of ID tokens to their providers over HTTPS.
import { connectionFailureText } from "@triarch/base";
import { type OidcEnvironment, type OidcSettings, oidcVerifier, type TokenVerifier } from "@triarch/auth";
import { outboundAgent } from "@triarch/net";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { requestJson } from "./request-json.ts";

export type LoginEnvironment = Pick<OidcEnvironment, "audiences" | "clock"> & { readonly logger: Logger };

const requestTimeoutMs = 5_000;

/** Creates the verifier that the `oidc` settings describe. */
export function oidcLogin(platform: Platform, settings: OidcSettings, environment: LoginEnvironment): TokenVerifier {
  return oidcVerifier(settings, providerEnvironment(platform, settings, environment));
}

/** Provider failures are logged, because clients only see 401. */
export function providerEnvironment(
  platform: Platform,
  { issuerUrl, caPem }: Pick<OidcSettings, "issuerUrl" | "caPem">,
  { logger, ...environment }: LoginEnvironment,
): OidcEnvironment {
  return {
    ...environment,
    getJson: async (url) => {
      const agent = outboundAgent("https:", { ...(caPem === undefined ? {} : { ca: [caPem] }), platform });
      return requestJson(platform, url, { agent, signal: platform.timers.timeout(requestTimeoutMs) }).finally(() =>
        agent.destroy(),
      );
    },
    onProviderError: (error) =>
      logger.warn({ issuer: issuerUrl, error: connectionFailureText(error) }, "cannot fetch the OIDC provider's keys"),
  };
}
