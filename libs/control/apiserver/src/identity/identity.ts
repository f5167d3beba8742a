// The authenticator and the authorizer of one server, and the tokens it issues.
import {
  type Authenticator,
  type Authorizer,
  bootstrapTokenVerifier,
  combineVerifiers,
  componentUsers,
  createAuthenticator,
  createAuthorizer,
  nodeNameOf,
  type OidcSettings,
  type RequestAttributes,
  secretTokenVerifier,
  type ServiceAccountTokens,
  type ServiceAccountTokensOptions,
  serviceAccountTokens,
  type StaticToken,
  type UserInfo,
} from "@triarch/auth";
import type { Clock } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { ResourceStore } from "@triarch/api-storage";
import type { ClientGuard } from "@triarch/pki";
import { type AccessReason, accessReasons } from "./access-reasons.ts";
import { AuthorizerChain } from "./authorizer-chain.ts";
import { ConfiguredTokens } from "./configured-tokens.ts";
import { boundObjects, boundResource, readFresh } from "./bound-objects.ts";
import { nodeGraph } from "./node-graph.ts";
import { oidcLogin } from "./oidc-login.ts";
import { loggingRejections } from "./rejection-log.ts";
import { rejectingRemovedHosts } from "./removed-hosts.ts";
import { type StoredRoles, storedRoles } from "./stored-roles.ts";
import { distrustingExpired, rejectingRevoked } from "./revoked-clients.ts";

/** The keys of service account tokens. */
export type ServiceAccountKeys = Pick<ServiceAccountTokensOptions, "signingKeyPem" | "verificationKeysPem">;

export interface IdentityOptions {
  readonly store: ResourceStore;
  readonly clock: Clock;
  readonly tokens: readonly StaticToken[];
  /** Called for each token, so that keys can be rotated. */
  readonly keys: () => ServiceAccountKeys;
  readonly issuer: string | undefined;
  readonly oidc: OidcSettings | undefined;
  readonly logger: Logger;
  /** The service accounts of the built-in controllers. Like the other components, they bypass authorization webhooks. */
  readonly controllerUsers: readonly string[];
  readonly guard?: ClientGuard | undefined;
}

export interface Identity {
  readonly authenticator: Authenticator;
  readonly configuredTokens: ConfiguredTokens;
  /** The Node authorizer and RBAC alone. Requests are decided by `authorizers`. */
  readonly authorizer: Authorizer;
  readonly authorizers: AuthorizerChain;
  /** Decides a denied node request again with a current pod cache: the node may have seen its pod on another server. */
  readonly allowsAfterSync: (user: UserInfo, attributes: RequestAttributes) => Promise<boolean>;
  readonly roles: StoredRoles;
  /** Explains the RBAC authorizer's decision. */
  readonly reasonFor: AccessReason;
  readonly serviceAccountTokens: ServiceAccountTokens;
  /** The default audiences of a token. */
  readonly audiences: readonly string[];
}

/** Kubernetes' usual service account issuer. The URL is reachable from inside the cluster. */
export const defaultIssuer = "https://kubernetes.default.svc.cluster.local";

/** @throws Error for a key that can't sign */
export function createIdentity(platform: Platform, options: IdentityOptions): Identity {
  const { store, clock, tokens, keys, issuer = defaultIssuer, oidc, logger } = options;
  const audiences = [issuer];
  const objects = boundObjects(store);
  const signed = serviceAccountTokens({
    get signingKeyPem() {
      return keys().signingKeyPem;
    },
    get verificationKeysPem() {
      return keys().verificationKeysPem;
    },
    issuer,
    clock,
    objects,
    newId: platform.random.uuid,
  });
  const findSecret = (name: string) => readFresh(store, boundResource("Secret"), "kube-system", name);
  const configuredTokens = new ConfiguredTokens(platform, { audiences, clock, logger });
  const verifier = combineVerifiers([
    signed,
    secretTokenVerifier({ keys: signed.verificationKeys, objects, audiences }),
    bootstrapTokenVerifier({ findSecret, audiences, clock }),
    ...(oidc === undefined ? [] : [oidcLogin(platform, oidc, { audiences, clock, logger })]),
    // Last, so that a webhook never sees a token of this cluster.
    configuredTokens,
  ]);
  const roles = storedRoles(store);
  const graph = nodeGraph(store);
  const authorizer = createAuthorizer({ rulesFor: roles.rulesFor, nodeGraph: graph });
  return {
    authenticator: distrustingExpired(
      rejectingRevoked(
        rejectingRemovedHosts(loggingRejections(createAuthenticator({ tokens, verifier, audiences }), options), store),
        options.guard,
      ),
      clock,
    ),
    configuredTokens,
    authorizer,
    authorizers: new AuthorizerChain(platform, {
      local: authorizer,
      componentUsers: new Set([...componentUsers, ...options.controllerUsers]),
      clock,
      logger,
    }),
    allowsAfterSync: async (user, attributes) => {
      if (nodeNameOf(user) === undefined || attributes.kind === "path" || attributes.namespace === "") return false;
      await store.list(boundResource("Pod"), { namespace: attributes.namespace, limit: 1 });
      return authorizer.allows(user, attributes);
    },
    roles,
    reasonFor: accessReasons(roles, graph),
    serviceAccountTokens: signed,
    audiences,
  };
}
