// Authenticates a request. A client certificate belongs to the connection, and TLS has verified it against the
// Kubernetes CA. A bearer token belongs to the request. An invalid token is rejected even if the certificate is valid,
// because the client intended to use another identity.
import { hash, timingSafeEqual } from "node:crypto";
import { anonymousUser, authenticatedGroup, type UserInfo } from "./user.ts";

export const invalidTokenText = "invalid bearer token";

/** The subject of a client certificate that TLS has verified. */
export interface CertificateSubject {
  /** Subject CN: the user's name. */
  readonly commonName: string;
  /** Subject O, each a group. */
  readonly organizations: readonly string[];
  /** Subject OU. They are not part of the user. */
  readonly organizationalUnits?: readonly string[];
  /** In lower-case hexadecimal. */
  readonly serialNumber?: string;
  readonly notBeforeMs?: number;
  /** When the certificate expires. It is only reported in metrics. */
  readonly notAfterMs?: number;
}

export interface Credentials {
  /** "untrusted" means that the client's certificate is expired or not signed by the CA. */
  readonly certificate: CertificateSubject | "untrusted" | undefined;
  /** The `Authorization` header as sent. */
  readonly authorization: string | undefined;
}

export type Authentication =
  | { readonly kind: "authenticated"; readonly user: UserInfo }
  /** The request has no credentials. The authorizer decides what an anonymous user may do. */
  | { readonly kind: "anonymous"; readonly user: UserInfo }
  | { readonly kind: "refused"; readonly why?: string };

/** The user and audiences of a valid token, or the reason for rejecting it. */
export type TokenAuthentication =
  | { readonly kind: "authenticated"; readonly user: UserInfo; readonly audiences: readonly string[] }
  | { readonly kind: "refused"; readonly why: string };

/** Verifies tokens that are not in the static list, such as signed ones. */
export interface TokenVerifier {
  /** A synchronous check of the token's format. If it returns false, `verify` is not called. */
  mayKnow(token: string): boolean;
  /** @param audiences the token must be valid for at least one of these */
  verify(token: string, audiences: readonly string[]): Promise<TokenAuthentication>;
  /** Of combined verifiers, the one for this token. It saves decoding the token for both `mayKnow` and `verify`. */
  select?(token: string): TokenVerifier | undefined;
}

export interface StaticToken {
  readonly token: string;
  readonly user: UserInfo;
}

export interface Authenticator {
  /** Returns synchronously unless a verifier has to check the token's signature and bound objects. */
  authenticate(credentials: Credentials): Authentication | Promise<Authentication>;
  /** @param audiences the accepted audiences; an empty list means this server's own */
  authenticateToken(token: string, audiences: readonly string[]): Promise<TokenAuthentication>;
}

export interface AuthenticatorOptions {
  readonly tokens: readonly StaticToken[];
  readonly verifier?: TokenVerifier;
  /** This server's own audiences. Static tokens are valid for exactly these. */
  readonly audiences?: readonly string[];
}

export function createAuthenticator({ tokens, verifier, audiences: own = [] }: AuthenticatorOptions): Authenticator {
  const known = tokens.map(({ token, user }) => ({ digest: digestOf(token), user: withAuthenticated(user) }));

  const userOfToken = (token: string): UserInfo | undefined => {
    if (known.length === 0) return undefined;
    const digest = digestOf(token);
    let found: UserInfo | undefined;
    for (const entry of known) if (timingSafeEqual(entry.digest, digest)) found ??= entry.user;
    return found;
  };
  const verifierOf = (token: string): TokenVerifier | undefined => {
    if (verifier?.select !== undefined) return verifier.select(token);
    return verifier?.mayKnow(token) === true ? verifier : undefined;
  };
  const bySignature = async (signed: TokenVerifier, token: string): Promise<Authentication> => {
    const result = await signed.verify(token, own);
    return result.kind === "refused" ? result : { kind: "authenticated", user: withAuthenticated(result.user) };
  };

  return {
    authenticate: ({ certificate, authorization }) => {
      const token = authorization === undefined ? undefined : bearerToken(authorization);
      if (token !== undefined) {
        const user = userOfToken(token);
        if (user !== undefined) return { kind: "authenticated", user };
        const signed = verifierOf(token);
        return signed === undefined ? { kind: "refused" } : bySignature(signed, token);
      }
      if (certificate === "untrusted") return { kind: "refused" };
      if (certificate !== undefined && certificate.commonName !== "") {
        const user = { name: certificate.commonName, uid: "", groups: certificate.organizations };
        return { kind: "authenticated", user: withAuthenticated(user) };
      }
      return { kind: "anonymous", user: anonymousUser };
    },
    authenticateToken: async (token, audiences) => {
      const wanted = audiences.length === 0 ? own : audiences;
      const user = userOfToken(token);
      if (user !== undefined) {
        const shared = own.filter((audience) => wanted.includes(audience));
        if (shared.length > 0 || own.length === 0) return { kind: "authenticated", user, audiences: shared };
      }
      const signed = user === undefined ? verifierOf(token) : undefined;
      if (signed === undefined) return { kind: "refused", why: invalidTokenText };
      const result = await signed.verify(token, wanted);
      return result.kind === "refused" ? result : { ...result, user: withAuthenticated(result.user) };
    },
  };
}

/** The token of a `Bearer` header; undefined for other schemes and for an empty token, as in Kubernetes. */
export function bearerToken(authorization: string): string | undefined {
  const parts = authorization.trim().split(" ");
  if (parts.length < 2 || parts[0]?.toLowerCase() !== "bearer") return undefined;
  const token = parts[1] ?? "";
  return token === "" ? undefined : token;
}

function withAuthenticated(user: UserInfo): UserInfo {
  return user.groups.includes(authenticatedGroup) ? user : { ...user, groups: [...user.groups, authenticatedGroup] };
}

/** Digests all have the same length, so the comparison takes constant time for any token. */
function digestOf(token: string): Buffer {
  return hash("sha256", token, "buffer");
}

/** Passes each token to the first verifier that recognizes its format. */
export function combineVerifiers(verifiers: readonly TokenVerifier[]): TokenVerifier {
  const select = (token: string): TokenVerifier | undefined => verifiers.find((verifier) => verifier.mayKnow(token));
  return {
    select,
    mayKnow: (token) => select(token) !== undefined,
    verify: (token, audiences) =>
      select(token)?.verify(token, audiences) ?? Promise.resolve({ kind: "refused", why: invalidTokenText }),
  };
}
