// The wire format of fenced writes: writes that are committed only while their sender holds a Lease.

/**
 * Precedes the path of a fenced write. A server that does not fence knows no such path and rejects the request, whereas
 * it would ignore a header and apply the write.
 */
export const fencedPathPrefix = "/fenced";
/** The request header with the token. */
export const fencingTokenHeader = "triarch-fencing-token";
/** A server that fences sets this header in its responses to fenced writes. */
export const fencedResponseHeader = "triarch-fenced";

/** One holder of one Lease. */
export interface FencingToken {
  readonly namespace: string;
  readonly name: string;
  /** Only a client that may read the Lease knows it, so a response tells no other client who holds it. */
  readonly uid: string;
  /** A candidate uses an identity for one term of leadership only. */
  readonly holderIdentity: string;
}

export function formatFencingToken({ namespace, name, uid, holderIdentity }: FencingToken): string {
  return [namespace, name, uid, holderIdentity].map(encodeURIComponent).join("/");
}

/** @returns undefined if it is malformed */
export function parseFencingToken(value: string): FencingToken | undefined {
  try {
    const [namespace, name, uid, holderIdentity, ...rest] = value.split("/").map(decodeURIComponent);
    if (!namespace || !name || !uid || !holderIdentity || rest.length > 0) return undefined;
    return `${namespace}${name}`.includes("/") ? undefined : { namespace, name, uid, holderIdentity };
  } catch {
    return undefined;
  }
}
