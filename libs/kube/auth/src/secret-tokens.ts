// Tokens in Secrets of type kubernetes.io/service-account-token. They do not expire; deleting the Secret revokes them.
import { errors, SignJWT } from "jose";
import { invalidTokenText, type TokenVerifier } from "./authenticate.ts";
import type { BoundObject, BoundObjects } from "./service-account-tokens.ts";
import { issuerOf, signingKey, type VerificationKey, verifyWithAny } from "./signing-keys.ts";
import { serviceAccountsGroup, serviceAccountUserName, type UserInfo } from "./user.ts";

const issuer = "kubernetes/serviceaccount";
const prefix = "kubernetes.io/serviceaccount/";

/** Signs the token of a Secret, with Kubernetes' claims. */
export async function signSecretToken(
  signingKeyPem: string,
  {
    namespace,
    secretName,
    serviceAccount,
  }: { readonly namespace: string; readonly secretName: string; readonly serviceAccount: BoundObject },
): Promise<string> {
  const key = signingKey(signingKeyPem);
  return new SignJWT({
    iss: issuer,
    sub: serviceAccountUserName(namespace, serviceAccount.name),
    [`${prefix}namespace`]: namespace,
    [`${prefix}secret.name`]: secretName,
    [`${prefix}service-account.name`]: serviceAccount.name,
    [`${prefix}service-account.uid`]: serviceAccount.uid,
  })
    .setProtectedHeader({ alg: key.algorithm, kid: key.id })
    .sign(key.privateKey);
}

/** Accepts such a token while its Secret holds it and its service account exists. */
export function secretTokenVerifier(options: {
  readonly keys: () => readonly VerificationKey[];
  readonly objects: BoundObjects;
  readonly audiences: readonly string[];
}): TokenVerifier {
  const userOf = async (token: string): Promise<UserInfo | undefined> => {
    const payload = await verifyWithAny(token, options.keys(), { issuer });
    const claim = (name: string): string => String(payload[prefix + name]);
    const [namespace, name, uid] = [claim("namespace"), claim("service-account.name"), claim("service-account.uid")];
    const secret = await options.objects.find("Secret", namespace, claim("secret.name"));
    const account = await options.objects.find("ServiceAccount", namespace, name);
    if (secret?.token !== token || account?.uid !== uid) return undefined;
    if (secret.deletedAtMs !== undefined || account.deletedAtMs !== undefined) return undefined;
    return {
      name: serviceAccountUserName(namespace, name),
      uid,
      groups: [serviceAccountsGroup, `${serviceAccountsGroup}:${namespace}`],
    };
  };
  return {
    mayKnow: (token) => issuerOf(token) === issuer,
    verify: async (token, wanted) => {
      const audiences = options.audiences.filter((audience) => wanted.includes(audience));
      const user = await userOf(token).catch((error: unknown) => {
        if (error instanceof errors.JOSEError) return undefined;
        throw error;
      });
      return user === undefined || audiences.length === 0
        ? { kind: "refused", why: invalidTokenText }
        : { kind: "authenticated", user, audiences };
    },
  };
}
