// Authentication and authorization for a server other than the API server, through TokenReview and SubjectAccessReview.
import { createHash } from "node:crypto";
import { BoundedMap, type Clock } from "@triarch/base";
import { createAuthenticator, type Credentials, invalidTokenText } from "./authenticate.ts";
import type { RequestAttributes } from "./policy-rule.ts";
import { administratorsGroup, type UserInfo } from "./user.ts";

/** How a server reaches the API server. */
export interface DelegatedAuthOptions {
  /** POSTs a review to an API path, with a timeout, and returns the response object. */
  readonly post: (path: string, review: object) => Promise<unknown>;
  readonly clock: Clock;
}

/** The result for one request. A rejection carries its HTTP status and body. */
export type DelegatedDecision =
  | { readonly allowed: true; readonly user: UserInfo }
  | { readonly allowed: false; readonly code: 401 | 403 | 500; readonly message: string };

/** Decides one request. It never throws, and rejects anonymous requests. */
export type DelegatedAuth = (credentials: Credentials, attributes: RequestAttributes) => Promise<DelegatedDecision>;

interface ReviewStatus {
  readonly allowed?: boolean;
  readonly authenticated?: boolean;
  readonly user?: Partial<Omit<UserInfo, "name">> & { readonly username?: string };
}

/** Beyond this, the oldest cached review is evicted. */
const cachedReviewsMax = 1_024;
const allowedTtlMs = 120_000;
/** A token may have been revoked, so it is reviewed again sooner. While that fails, the result lasts for `allowedTtlMs`. */
const tokenTtlMs = 10_000;
const deniedTtlMs = 5_000;

/** Creates the check. `system:masters` needs no review, so administrators keep access while the API is down. */
export function delegatedAuth(options: DelegatedAuthOptions): DelegatedAuth {
  const review = cachedReviews(options);
  const authenticator = createAuthenticator({
    tokens: [],
    verifier: {
      mayKnow: () => true,
      verify: async (token) => {
        const { authenticated, user } = await review("authentication.k8s.io/v1", "TokenReview", { token });
        if (authenticated !== true || user?.username === undefined) return { kind: "refused", why: invalidTokenText };
        const { username: name, uid = "", groups = [], extra = {} } = user;
        return { kind: "authenticated", user: { name, uid, groups, extra }, audiences: [] };
      },
    },
  });
  const decide: DelegatedAuth = async (credentials, attributes) => {
    const authentication = await authenticator.authenticate(credentials);
    if (authentication.kind !== "authenticated") return { allowed: false, code: 401, message: "Unauthorized" };
    const { user } = authentication;
    if (user.groups.includes(administratorsGroup)) return { allowed: true, user };
    const { allowed } = await review("authorization.k8s.io/v1", "SubjectAccessReview", accessSpec(user, attributes));
    if (allowed === true) return { allowed, user };
    const target =
      attributes.kind === "path"
        ? `path=${attributes.path}`
        : `resource=${attributes.resource}, subresource=${attributes.subresource}`;
    return { allowed: false, code: 403, message: `Forbidden (user=${user.name}, verb=${attributes.verb}, ${target})` };
  };
  return (credentials, attributes) =>
    decide(credentials, attributes).catch(() => ({
      allowed: false,
      code: 500,
      message: "Authorization error: the API server did not complete the review",
    }));
}

const verbs: Readonly<Record<string, string>> = {
  GET: "get",
  HEAD: "get",
  PUT: "update",
  PATCH: "patch",
  DELETE: "delete",
};
const subresources = new Map([
  ["stats", "stats"],
  ["metrics", "metrics"],
  ["logs", "log"],
  ["checkpoint", "checkpoint"],
]);
const streamingPaths = ["exec", "attach", "portForward", "run"];

/**
 * Maps a kubelet request to a subresource of its Node. Streaming needs `create` even when it starts as a WebSocket GET.
 * `path` must be the normalized path that the server routes on.
 */
export function kubeletAttributes(request: {
  readonly nodeName: string;
  readonly method: string;
  readonly path: string;
}): RequestAttributes {
  const first = request.path.split(/[/?]/).find((segment) => segment !== "") ?? "";
  return {
    kind: "resource",
    verb: streamingPaths.includes(first) ? "create" : (verbs[request.method] ?? "create"),
    apiGroup: "",
    resource: "nodes",
    subresource: subresources.get(first) ?? "proxy",
    namespace: "",
    name: request.nodeName,
  };
}

function accessSpec({ name: user, uid, groups, extra }: UserInfo, attributes: RequestAttributes): object {
  const subject = { user, uid, groups, extra };
  if (attributes.kind === "path")
    return { ...subject, nonResourceAttributes: { verb: attributes.verb, path: attributes.path } };
  const { verb, apiGroup: group, resource, subresource, namespace, name } = attributes;
  return { ...subject, resourceAttributes: { verb, group, resource, subresource, namespace, name } };
}

function cachedReviews({ post, clock }: DelegatedAuthOptions) {
  const cache = new BoundedMap<string, { readonly status: ReviewStatus; readonly atMs: number }>(cachedReviewsMax);
  return async (apiVersion: string, kind: string, spec: object): Promise<ReviewStatus> => {
    const key = createHash("sha256").update(JSON.stringify(spec)).digest("base64");
    const cached = cache.get(key);
    const ageMs = clock.monotonicMs() - (cached?.atMs ?? -Infinity);
    if (cached !== undefined && ageMs < ttlMsOf(cached.status)) return cached.status;
    let response: unknown;
    try {
      response = await post(`/apis/${apiVersion}/${kind.toLowerCase()}s`, { apiVersion, kind, spec });
    } catch (error) {
      if (cached?.status.authenticated === true && ageMs < allowedTtlMs) return cached.status;
      throw error;
    }
    const { status = {} } = response as { readonly status?: ReviewStatus };
    cache.setNewest(key, { status, atMs: clock.monotonicMs() });
    return status;
  };
}

function ttlMsOf({ allowed, authenticated }: ReviewStatus): number {
  if (authenticated === true) return tokenTtlMs;
  return allowed === true ? allowedTtlMs : deniedTtlMs;
}
