// Parses the impersonation headers: `Impersonate-User`, `-Uid`, and the repeatable `-Group` and `-Extra-KEY`.
import type { IncomingHttpHeaders } from "node:http";
import { badRequest, StatusError } from "@triarch/apimachinery";
import type { UserInfo } from "@triarch/auth";

const prefix = "impersonate-";
const extraPrefix = "impersonate-extra-";

/**
 * @param rawHeaders alternating names and values; needed because `headers` joins repeated groups
 * @returns the requested user without implied groups, or undefined if the request does not impersonate
 * @throws StatusError 400 if a uid, group or extra is given without a user name
 */
export function wantedUser(headers: IncomingHttpHeaders, rawHeaders: readonly string[]): UserInfo | undefined {
  if (!hasImpersonationHeader(headers)) return undefined;
  let [name, uid] = ["", ""];
  const groups: string[] = [];
  const extra = new Map<string, string[]>();
  const requested: string[] = [];
  for (let at = 0; at + 1 < rawHeaders.length; at += 2) {
    const header = (rawHeaders[at] as string).toLowerCase();
    const value = rawHeaders[at + 1] as string;
    if (!header.startsWith(prefix)) continue;
    requested.push(`${header}: ${value}`);
    if (header === "impersonate-user") name ||= value;
    else if (header === "impersonate-uid") uid ||= value;
    else if (header === "impersonate-group") groups.push(value);
    else if (header.startsWith(extraPrefix)) valuesOf(extra, unescaped(header.slice(extraPrefix.length))).push(value);
  }
  if (name !== "") return { name, uid, groups, ...(extra.size === 0 ? {} : { extra: Object.fromEntries(extra) }) };
  if (uid === "" && groups.length === 0 && extra.size === 0) return undefined;
  throw new StatusError(badRequest(`requested ${requested.join(", ")} without impersonating a user name`));
}

/** Whether a header requests impersonation. Such headers must not be forwarded upstream. */
export function isImpersonationHeader(name: string): boolean {
  return name.startsWith(prefix);
}

function hasImpersonationHeader(headers: IncomingHttpHeaders): boolean {
  for (const name in headers) if (isImpersonationHeader(name)) return true;
  return false;
}

function valuesOf(extra: Map<string, string[]>, key: string): string[] {
  const known = extra.get(key);
  if (known !== undefined) return known;
  const values: string[] = [];
  extra.set(key, values);
  return values;
}

/** Keys may be percent-encoded. A malformed encoding is used literally. */
function unescaped(key: string): string {
  try {
    return decodeURIComponent(key);
  } catch {
    return key;
  }
}
