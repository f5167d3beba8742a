// What a rotation of the CAs does so that the holder of a removed server's disk does not obtain the new keys.
import { listObjects, ifExists, objectKey } from "@triarch/cluster-api";
import type { Secret } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { authorityNames, storeOwner, type Keyring, type RotationRequest } from "@triarch/plans";
import { publicKeyPin } from "@triarch/pki";
import type { LeaderPass } from "../leader-task.ts";

const bootstrapTokens = { namespace: "kube-system", fieldSelector: "type=bootstrap.kubernetes.io/token" };

export function replacesCas({ keys }: RotationRequest): boolean {
  return authorityNames.some((name) => keys.includes(name));
}

/** @returns undefined in a local cluster, whose servers share their files */
export async function recipientsOf({ keys: files, quorum, leader }: LeaderPass): Promise<Keyring["recipients"]> {
  const keys = await files.readEnrolledKeys();
  if (keys === undefined) return undefined;
  const { storeId, members } = quorum;
  const others = members.filter(({ id }) => id !== leader.endpoint.id);
  return {
    storeId,
    servers: [keys.publicKey, ...others.map(({ id }) => keys.members[storeOwner({ storeId, id })] ?? id)],
  };
}

/** A removed server's store has the join tokens of its time, and a token would obtain the new keys. */
export async function deleteExposedTokens({ kube, keys, logger }: LeaderPass, { authorities }: Keyring): Promise<void> {
  const retired = (authorities.ca?.alsoTrusted ?? []).map(publicKeyPin);
  const ledger = await keys.readLedger();
  const removals = ledger.filter(({ isRemoved, issuerPin }) => isRemoved === true && retired.includes(issuerPin));
  if (removals.length === 0) return;
  const removedAtMs = Math.max(...removals.map(({ revokedAtMs = 0 }) => revokedAtMs));
  for (const { metadata } of await listObjects<Secret>(kube, resourceRefs.secrets, bootstrapTokens)) {
    if (Date.parse(metadata?.creationTimestamp ?? "") > removedAtMs) continue;
    await ifExists(kube.delete(resourceRefs.secrets, objectKey(metadata?.name ?? "", bootstrapTokens.namespace)));
    logger.info(
      { audit: true, name: metadata?.name },
      `deleted ${metadata?.name}, which is on the disk of a removed server`,
    );
  }
}
