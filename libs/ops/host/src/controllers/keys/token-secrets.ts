// The tokens in Secrets never expire, so they are signed again before the key that verifies them is dropped.
import { eachObject, ifExists, hasStatus } from "@triarch/cluster-api";
import type { Secret } from "@triarch/apimachinery";
import { keyIdOf, signSecretToken, verificationKeys } from "@triarch/auth";
import { resourceRefs, type KubeClient } from "@triarch/client";

const secretsPerPassMax = 50;
const tokenSecrets = { fieldSelector: "type=kubernetes.io/service-account-token" };

/** @returns whether no Secret has a token of the `expired` public keys any more */
export async function reissueTokens(kube: KubeClient, keyPem: string, expired: readonly string[]): Promise<boolean> {
  const ids = expired.flatMap(verificationKeys).map(({ id }) => id);
  let count = 0;
  for await (const { metadata = {}, data } of eachObject<Secret>(kube, resourceRefs.secrets, tokenSecrets)) {
    if (!ids.includes(keyIdOf(atob(data?.["token"] ?? "")) ?? "")) continue;
    if (count++ === secretsPerPassMax) return false;
    const { namespace = "", name: secretName = "", annotations = {}, resourceVersion } = metadata;
    const serviceAccount = {
      name: annotations["kubernetes.io/service-account.name"] ?? "",
      uid: annotations["kubernetes.io/service-account.uid"] ?? "",
    };
    const token = btoa(await signSecretToken(keyPem, { namespace, secretName, serviceAccount }));
    const patch = { metadata: { resourceVersion }, data: { token } };
    try {
      await ifExists(kube.patch(resourceRefs.secrets, { namespace, name: secretName }, patch, { type: "merge" }));
    } catch (error) {
      // An immutable Secret must not keep the old key alive.
      if (!hasStatus(error, 422)) throw error;
      count -= 1;
    }
  }
  return true;
}
