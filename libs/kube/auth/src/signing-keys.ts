// The keys of service account tokens. One signs; it and any number of others verify, which allows rotation.
import { createHash, createPrivateKey, createPublicKey, type KeyObject } from "node:crypto";
import { decodeJwt, decodeProtectedHeader, errors, type JWTPayload, jwtVerify, type JWTVerifyOptions } from "jose";
import { checkTokenDepth } from "./token-depth.ts";

/** A public key with Kubernetes' key id. */
export interface VerificationKey {
  readonly id: string;
  readonly algorithm: string;
  readonly publicKey: KeyObject;
}

/** A key that can also sign. */
export interface SigningKey extends VerificationKey {
  readonly privateKey: KeyObject;
}

const curveAlgorithms: Readonly<Record<string, string>> = {
  prime256v1: "ES256",
  secp384r1: "ES384",
  secp521r1: "ES512",
};

/** Parses a private key. @throws Error unless it is RSA or ECDSA */
export function signingKey(pem: string): SigningKey {
  return { ...verificationKey(pem), privateKey: createPrivateKey(pem) };
}

/** Parses every public key, private key and certificate in a PEM string. @throws Error if there is none */
export function verificationKeys(pem: string): readonly VerificationKey[] {
  const blocks = pem.match(/-----BEGIN [A-Z ]*(?:KEY|CERTIFICATE)-----[^-]+-----END [A-Z ]+-----/g) ?? [];
  if (blocks.length === 0) throw new Error("no PEM-encoded key was found");
  return [...new Map(blocks.map(verificationKey).map((key) => [key.id, key])).values()];
}

/** Verifies a JWT with the key that signed it. @throws errors.JOSEError */
export async function verifyWithAny(
  token: string,
  keys: readonly VerificationKey[],
  options: JWTVerifyOptions,
): Promise<JWTPayload> {
  checkTokenDepth(token);
  for (const { publicKey, algorithm } of keys) {
    try {
      return (await jwtVerify(token, publicKey, { ...options, algorithms: [algorithm] })).payload;
    } catch (error) {
      if (!(error instanceof errors.JWSSignatureVerificationFailed || error instanceof errors.JOSEAlgNotAllowed))
        throw error;
    }
  }
  throw new errors.JWSSignatureVerificationFailed();
}

/** The unverified `iss` claim; undefined if the token is not a JWT. */
export function issuerOf(token: string): string | undefined {
  if (token.split(".", 4).length !== 3) return undefined;
  try {
    checkTokenDepth(token);
    return decodeJwt(token).iss;
  } catch {
    return undefined;
  }
}

/** The unverified `kid` of a JWT's header. */
export function keyIdOf(token: string): string | undefined {
  try {
    checkTokenDepth(token);
    return decodeProtectedHeader(token).kid;
  } catch {
    return undefined;
  }
}

function verificationKey(pem: string): VerificationKey {
  const publicKey = createPublicKey(pem);
  const { modulusLength = 0, namedCurve = "" } = publicKey.asymmetricKeyDetails ?? {};
  const algorithm =
    publicKey.asymmetricKeyType === "rsa" && modulusLength >= 2048 ? "RS256" : curveAlgorithms[namedCurve];
  if (algorithm === undefined)
    throw new Error("a service account key must be P-256 or RSA of at least 2048 bits, or P-384 or P-521");
  const der = publicKey.export({ type: "spki", format: "der" });
  return { id: createHash("sha256").update(der).digest("base64url"), algorithm, publicKey };
}
