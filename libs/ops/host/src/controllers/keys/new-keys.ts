// Creates the keys of a rotation.
import { newSecretsKey, publicHalfOf } from "@triarch/host-files";
import { authorityNames, type Authority, type AuthorityName, type Keyring, type RotationRequest } from "@triarch/plans";
import { createCa, createSigningKey, crossSign, splitCertificates } from "@triarch/pki";
import type { ControllerPorts } from "../ports.ts";

type KeyPorts = Pick<ControllerPorts, "keys" | "clock" | "random">;

const caDays = 3_650;
/** Clients and join tokens that know only a CA older than this many rotations no longer verify the servers. */
const successionsMax = 4;

/** The keyring in which the new keys are accepted and not yet used. */
export async function withNewKeys(ports: KeyPorts, keyring: Keyring, { id, keys }: RotationRequest): Promise<Keyring> {
  const authorities = { ...keyring.authorities };
  for (const name of authorityNames.filter((candidate) => keys.includes(candidate)))
    authorities[name] = await withSuccessor(ports, name, keyring);
  let { serviceAccount, secrets } = keyring;
  if (keys.includes("service-account")) {
    const keyPem = await ports.keys.readServiceAccountKey();
    const former = [...(serviceAccount?.former ?? []), { publicKeyPem: publicHalfOf(keyPem) }];
    serviceAccount = { keyPem, nextPem: await createSigningKey(), former };
  }
  if (keys.includes("secrets")) {
    const key = newSecretsKey({ platform: ports });
    secrets = { ...secrets, keys: [...secrets.keys, key], next: key.name };
  }
  return {
    ...keyring,
    serial: keyring.serial + 1,
    rotation: { id, keys, phase: "trust" },
    authorities,
    serviceAccount,
    secrets,
  };
}

async function withSuccessor(
  { keys, clock }: KeyPorts,
  name: AuthorityName,
  { serial, authorities }: Keyring,
): Promise<Authority> {
  const { certificatePem: bundle, keyPem } = await keys.readAuthority(name);
  const [certificatePem = "", ...alsoTrusted] = splitCertificates(bundle);
  const issuer = { certificatePem, keyPem };
  const nowMs = clock.nowMs();
  // Another name, because some clients choose among their CAs by name alone.
  const next = await createCa({ commonName: `triarch-${name}-${serial + 1}`, nowMs, validityDays: caDays });
  if (name !== "ca") return { issuer, next, alsoTrusted, successions: [] };
  const succession = { formerPem: certificatePem, crossPem: await crossSign(issuer, next.certificatePem, nowMs) };
  return {
    issuer,
    next,
    alsoTrusted,
    successions: [...(authorities.ca?.successions ?? []), succession].slice(-successionsMax),
  };
}
