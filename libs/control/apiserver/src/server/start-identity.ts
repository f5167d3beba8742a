// Builds a server's authentication and authorization, and keeps them in step with their configuration files.
import type { ResourceStore } from "@triarch/api-storage";
import type { Clock } from "@triarch/base";
import { createSigningKey, type ClientGuard } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { controllerUsers } from "../bootstrap/roles.ts";
import { loadAuthentication, loadAuthorization } from "../configuration/access-control.ts";
import { followFiles } from "../configuration/follow-files.ts";
import { rejectingFormerComponents } from "../identity/former-components.ts";
import { createIdentity, defaultIssuer, type Identity } from "../identity/identity.ts";
import type { ServeApiOptions } from "./serve-options.ts";

interface IdentityParts {
  readonly store: ResourceStore;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly guard: ClientGuard | undefined;
}

/** Everything that it starts ends with `signal`. @throws Error for an invalid file or key */
export async function startIdentity(
  platform: Platform,
  options: ServeApiOptions,
  { store, clock, signal, guard }: IdentityParts,
): Promise<Identity> {
  const {
    tokens,
    oidc,
    logger,
    serviceAccountIssuer: issuer = defaultIssuer,
    authentication = {},
    authorization = {},
  } = options;
  const fixed = {
    signingKeyPem: options.serviceAccountKeyPem ?? (await createSigningKey()),
    verificationKeysPem: options.serviceAccountVerificationKeysPem,
  };
  const keys = options.serviceAccountKeys ?? (() => fixed);
  const identity = createIdentity(platform, {
    store,
    clock,
    tokens,
    keys,
    issuer,
    oidc,
    logger,
    controllerUsers: controllerUsers(),
    guard,
  });
  const { configuredTokens, authorizers } = identity;
  await followFiles(platform, {
    name: "authentication",
    load: (beforeRead) => loadAuthentication(platform, authentication, issuer, beforeRead),
    apply: (configuration) => configuredTokens.configure(configuration),
    logger,
    signal,
  });
  await followFiles(platform, {
    name: "authorization",
    load: (beforeRead) => loadAuthorization(platform, authorization, beforeRead),
    apply: (steps) => authorizers.configure(steps),
    logger,
    signal,
  });
  const authenticator = rejectingFormerComponents(identity.authenticator, authentication.componentsSinceMs);
  return { ...identity, authenticator };
}
