// An incarnation stops the servers that it supersedes, so it must be signed with the CA key. Any host may pass it on.
import { sign, verify, X509Certificate } from "node:crypto";
import type { Incarnation, ServerEndpoint } from "@triarch/plans";

function signedContent({ clusterId, number, storeId, origin, admitted }: Incarnation): Buffer {
  const where = [origin?.name, origin?.apiUrl, origin?.etcdUrl, origin?.peerUrl, origin?.id];
  return Buffer.from(JSON.stringify(["triarch incarnation 1", clusterId, number, storeId, where, admitted]));
}

export function signIncarnation(incarnation: Incarnation, caKeyPem: string): Incarnation {
  if (incarnation.number === 0 || incarnation.signature !== undefined) return incarnation;
  return { ...incarnation, signature: sign("sha256", signedContent(incarnation), caKeyPem).toString("base64") };
}

/**
 * Does not depend on the clock.
 * @returns only the signed fields; undefined if the value is not a signed incarnation
 */
export function verifiedIncarnation(value: unknown, caPem: string): Incarnation | undefined {
  try {
    const { clusterId, number, storeId, admitted, signature = "", origin: given } = value as Incarnation;
    const { name, apiUrl, etcdUrl, peerUrl, id = "" } = given as ServerEndpoint;
    const incarnation = {
      clusterId,
      number,
      storeId,
      admitted,
      signature,
      origin: { name, apiUrl, etcdUrl, peerUrl, id },
    };
    const { publicKey } = new X509Certificate(caPem);
    return verify("sha256", signedContent(incarnation), publicKey, Buffer.from(signature, "base64"))
      ? incarnation
      : undefined;
  } catch {
    return undefined;
  }
}
