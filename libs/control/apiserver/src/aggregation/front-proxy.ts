// Front proxy authentication: an aggregated API server trusts our client certificate and the identity headers we send.
import type { UserInfo } from "@triarch/auth";
import type { Headers } from "../tunnel/forwarded-headers.ts";

export interface FrontProxyCredentials {
  readonly certificatePem: string;
  readonly keyPem: string;
  /** The CA that signed the certificate. Aggregated servers read it from a ConfigMap. */
  readonly caPem: string;
}

/** The certificate's common name, the only one that aggregated servers accept. */
export const frontProxyName = "front-proxy-client";
export const identityHeaderNames = {
  user: "X-Remote-User",
  uid: "X-Remote-Uid",
  group: "X-Remote-Group",
  extraPrefix: "X-Remote-Extra-",
} as const;

const prefix = "x-remote-";
const headerCharacters = /^[!#$&'*+.^_`|~0-9a-z-]$/i;

export function identityHeaders({ name, uid, groups, extra = {} }: UserInfo): Headers {
  const extras = Object.entries(extra).map(([key, values]) => [
    `${identityHeaderNames.extraPrefix}${escapedKey(key)}`,
    values.map(bytesAsText),
  ]);
  return {
    [identityHeaderNames.user]: bytesAsText(name),
    ...(uid === "" ? {} : { [identityHeaderNames.uid]: bytesAsText(uid) }),
    ...(groups.length === 0 ? {} : { [identityHeaderNames.group]: groups.map(bytesAsText) }),
    ...(Object.fromEntries(extras) as Headers),
  };
}

/** Removes identity headers that the client sent, because they are not authenticated. */
export function withoutIdentity(headers: Headers): Headers {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !name.toLowerCase().startsWith(prefix)));
}

/** Header values are bytes, so names are sent in UTF-8, as Go does. */
function bytesAsText(text: string): string {
  return Buffer.from(text).toString("latin1");
}

/** Percent-encodes the characters that are not allowed in a header name. */
function escapedKey(key: string): string {
  return [...bytesAsText(key)]
    .map((character) =>
      headerCharacters.test(character)
        ? character
        : `%${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`,
    )
    .join("");
}
