// The tokens in Secrets never expire, so they are signed again before the key that verifies them is dropped.
import type { Secret } from "@triarch/apimachinery";
import { keyIdOf, signSecretToken, verificationKeys } from "@triarch/auth";
import { callApi, type Topology } from "@triarch/data-dir";
import { HttpFailure } from "@triarch/supervisor";
import { eachObject } from "../list-objects.ts";

const secretsPerPassMax = 50;

/** @returns whether no Secret has a token of the `expired` public keys any more */
export async function reissueTokens(topology: Topology, keyPem: string, expired: readonly string[]): Promise<boolean> {
  const ids = expired.flatMap(verificationKeys).map(({ id }) => id);
  let count = 0;
  for await (const { metadata = {}, data } of eachObject<Secret>(
    topology,
    "/api/v1/secrets",
    "type=kubernetes.io/service-account-token",
  )) {
    if (!ids.includes(keyIdOf(atob(data?.["token"] ?? "")) ?? "")) continue;
    if (count++ === secretsPerPassMax) return false;
    const { namespace = "", name: secretName = "", annotations = {}, resourceVersion } = metadata;
    const serviceAccount = {
      name: annotations["kubernetes.io/service-account.name"] ?? "",
      uid: annotations["kubernetes.io/service-account.uid"] ?? "",
    };
    const token = btoa(await signSecretToken(keyPem, { namespace, secretName, serviceAccount }));
    const request = {
      method: "PATCH",
      contentType: "application/merge-patch+json",
      body: { metadata: { resourceVersion }, data: { token } },
    } as const;
    await callApi(topology, `/api/v1/namespaces/${namespace}/secrets/${secretName}`, request).catch(
      (error: unknown) => {
        // An immutable Secret must not keep the old key alive.
        if (!(error instanceof HttpFailure && error.statusCode === 422)) throw error;
        count -= 1;
      },
    );
  }
  return true;
}
