// Verifies that the author of a PodCertificateRequest has the private key. Signers rely on this, and do not repeat it.
import { constants, createPublicKey, verify } from "node:crypto";
import { stubRequestOf } from "@triarch/api";
import { type FieldError, invalidAltogether, type JsonObject } from "@triarch/apimachinery";

/** Reports only the signature. The kind's strategy rejects a request that is malformed or has an unsupported key. */
export function keyPossessionErrors(object: JsonObject): readonly FieldError[] {
  const request = stubRequestOf(object);
  if (request === undefined || isSelfSigned(request)) return [];
  return [invalidAltogether("spec.stubPKCS10Request", "invalid signature")];
}

function isSelfSigned(request: NonNullable<ReturnType<typeof stubRequestOf>>): boolean {
  const { publicKey, scheme, signedBytes, signature } = request;
  if (scheme?.keyKind !== publicKey.kind) return false;
  const padding = scheme.isPss && {
    padding: constants.RSA_PKCS1_PSS_PADDING,
    saltLength: constants.RSA_PSS_SALTLEN_DIGEST,
  };
  try {
    const key = createPublicKey({ key: Buffer.from(publicKey.info), format: "der", type: "spki" });
    return verify(scheme.hash ?? null, signedBytes, { key, ...padding }, signature);
  } catch {
    // OpenSSL rejects a key that only looks right, such as a point that is not on its curve.
    return false;
  }
}
