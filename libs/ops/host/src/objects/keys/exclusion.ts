// What a rotation of the CAs does so that the holder of a removed server's disk does not obtain the new keys.
import type { Secret } from "@triarch/apimachinery";
import { callApi, objectPath } from "@triarch/data-dir";
import { authorityNames, storeOwner, type Keyring, type RotationRequest } from "@triarch/host-plan";
import { publicKeyPin, readLedger } from "@triarch/pki";
import { HostRegistry } from "../../join/host-registry.ts";
import { Reservations } from "../../join/reservations.ts";
import { readEnrolledKeys } from "../../join/enrolled-keys.ts";
import type { LeaderPass } from "../leader-task.ts";
import { listObjects } from "../list-objects.ts";

const secretsPath = "/api/v1/namespaces/kube-system/secrets";

export function replacesCas({ keys }: RotationRequest): boolean {
  return authorityNames.some((name) => keys.includes(name));
}

/** They have received the present keys, and would be left behind by a rotation that began now. */
export async function joiningServers({ topology }: LeaderPass): Promise<readonly string[]> {
  if (topology.isLocal) return [];
  const registry = HostRegistry.of(topology);
  const reservations = new Reservations(registry, Date.now);
  return (await registry.joiningServers()).filter((record) => reservations.isJoining(record)).map(({ name }) => name);
}

/** @returns undefined in a local cluster, whose masters share their files */
export async function recipientsOf({ topology, quorum, leader }: LeaderPass): Promise<Keyring["recipients"]> {
  const keys = await readEnrolledKeys(topology.paths.root);
  if (keys === undefined) return undefined;
  const { storeId, members } = quorum;
  const others = members.filter(({ id }) => id !== leader.endpoint.id);
  return {
    storeId,
    servers: [keys.publicKey, ...others.map(({ id }) => keys.members[storeOwner({ storeId, id })] ?? id)],
  };
}

/** A removed server's store has the join tokens of its time, and a token would obtain the new keys. */
export async function deleteExposedTokens({ topology, say }: LeaderPass, { authorities }: Keyring): Promise<void> {
  const retired = (authorities.ca?.alsoTrusted ?? []).map(publicKeyPin);
  const ledger = await readLedger(topology.paths.pki, Date.now());
  const removals = ledger.filter(({ isRemoved, issuerPin }) => isRemoved === true && retired.includes(issuerPin));
  if (removals.length === 0) return;
  const removedAtMs = Math.max(...removals.map(({ revokedAtMs = 0 }) => revokedAtMs));
  for (const { metadata } of await listObjects<Secret>(topology, secretsPath, "type=bootstrap.kubernetes.io/token")) {
    if (Date.parse(metadata?.creationTimestamp ?? "") > removedAtMs) continue;
    await callApi(topology, objectPath(secretsPath, metadata?.name ?? ""), { method: "DELETE" });
    say(`deleted ${metadata?.name}, which is on the disk of a removed server`);
  }
}
