// Where a request to a webhook or an identity provider goes: its cleaned path, and the redirects that it follows.
import { posix } from "node:path";

/** Go's limit on the requests of one chain of redirects. */
export const redirectChainMax = 10;

/** Removes repeated and trailing slashes and dot segments, as client-go does. envtest registers `//validate`. */
export function cleanPath(path: string): string {
  const cleaned = posix.normalize(`/${path}`);
  return cleaned.length > 1 && cleaned.endsWith("/") ? cleaned.slice(0, -1) : cleaned;
}

/** The URL with a clean path. `URL` alone resolves `..` before it merges slashes, and does not decode `%2F`. */
export function cleanUrl(url: string): URL {
  const cleaned = new URL(url);
  const written = /^[^/]*\/\/[^/?#]*([^?#]*)/.exec(url)?.[1] ?? cleaned.pathname;
  cleaned.pathname = cleanPath(written.replace(/%2f/gi, "/").replace(/%2e/gi, ".").replaceAll("\\", "%5C"));
  return cleaned;
}

/**
 * A GET follows any redirect that keeps its scheme. A POST carries credentials or objects, so it stays at its origin,
 * and follows only the redirects that keep its body.
 *
 * @returns undefined if the response is not a redirect that may be followed
 */
export function redirectTarget(
  request: { readonly method: string; readonly url: URL },
  response: { readonly statusCode: number; readonly location: string | string[] | undefined },
): URL | undefined {
  const { statusCode, location } = response;
  const target = typeof location === "string" ? URL.parse(location, request.url.href) : null;
  if (target === null) return undefined;
  const keepsBody = statusCode === 307 || statusCode === 308;
  if (request.method !== "GET") return keepsBody && target.origin === request.url.origin ? target : undefined;
  const isRedirect = keepsBody || [301, 302, 303].includes(statusCode);
  return isRedirect && target.protocol === request.url.protocol ? target : undefined;
}
