// The keys that all servers share, and the phases in which they are replaced. The servers pass the keyring to each other
// and keep the newest; it is never in the store.
//
//   trust: the new key is accepted ──► issue: the new key is used ──► retire: the old CA is no longer accepted
//
// Invariants, which test/rotation.test.ts checks:
//  I1. A phase begins only when every server has installed the previous one, so each accepts what any other uses.
//  I2. A key that encrypts Secrets is never dropped, so every older backup stays readable.
//  I3. The recovery key merges by its own version, so an export neither disturbs a rotation nor is undone by one.
//  I4. Until the old CAs are retired, their keys can sign any identity, so no further server is enrolled.
//  I5. A volume key is never dropped, so every repository of a volume stays readable.

export const authorityNames = ["ca", "etcd-ca", "peer-ca", "front-proxy-ca"] as const;
export type AuthorityName = (typeof authorityNames)[number];
export const rotatedKeys = [...authorityNames, "service-account", "secrets"] as const;
export type RotatedKey = (typeof rotatedKeys)[number];
export type KeyPhase = "trust" | "issue" | "retire";

interface Issuer {
  readonly certificatePem: string;
  readonly keyPem: string;
}

export interface Authority {
  readonly issuer: Issuer;
  readonly next?: Issuer | undefined;
  readonly alsoTrusted: readonly string[];
  /** Oldest first. In each, a former CA certifies its successor. */
  readonly successions: readonly { readonly formerPem: string; readonly crossPem: string }[];
}

export interface SigningKeys {
  readonly keyPem: string;
  readonly nextPem?: string | undefined;
  /** Public keys that still verify tokens. `untilMs` is set when their rotation ends. */
  readonly former: readonly { readonly publicKeyPem: string; readonly untilMs?: number | undefined }[];
}

export interface SecretsKey {
  readonly name: string;
  /** Base64. */
  readonly secret: string;
}

export interface SecretsKeys {
  readonly keys: readonly SecretsKey[];
  /** The name of the key that encrypts. Undefined: Secrets are written as plaintext. */
  readonly current?: string | undefined;
  readonly next?: string | undefined;
}

/** The key of age for which the keys and revocations beside the backups are encrypted. */
export interface RecoveryKey {
  /** 1 as the leader created it. Rises with each export. */
  readonly version: number;
  readonly recipient: string;
  /** The private half, as the content of a key file. An export removes it, unless the operator keeps it. */
  readonly identity?: string | undefined;
  readonly isExported: boolean;
  /** The public halves of the keys that it replaced, for which nothing is encrypted. Absent in a key of 0.4.0. */
  readonly retired?: readonly string[] | undefined;
  /** The names of the Secrets' keys that were in use when it replaced a key, which finds them in any older backup. */
  readonly exposedSecretsKeys?: readonly string[] | undefined;
}

export interface KeyRecipients {
  /** A restore begins another store, whose servers may have other keys. */
  readonly storeId: string;
  /** Their enrolled public keys. A server that had enrolled none is listed by its member id. */
  readonly servers: readonly string[];
}

export interface Keyring {
  readonly formatVersion: 1;
  /** Rises with each change. */
  readonly serial: number;
  /** The latest rotation. */
  readonly rotation?:
    { readonly id: string; readonly keys: readonly RotatedKey[]; readonly phase: KeyPhase } | undefined;
  /** While CAs are being replaced: the only servers that receive the keyring (I4). */
  readonly recipients?: KeyRecipients | undefined;
  /** A key that has never been rotated is only in its own file. */
  readonly authorities: { readonly [Name in AuthorityName]?: Authority };
  readonly serviceAccount?: SigningKeys | undefined;
  readonly secrets: SecretsKeys;
  /** Absent in a local cluster, and in the keyring of 0.3.0. */
  readonly recovery?: RecoveryKey | undefined;
  /** The passwords of the volumes' repositories derive from these. Absent until a volume is saved. */
  readonly volumeKeys?: readonly SecretsKey[] | undefined;
}

export const emptyKeyring: Keyring = { formatVersion: 1, serial: 0, authorities: {}, secrets: { keys: [] } };

/** Such a keyring has no file, so that the backups of all servers carry the same files. */
export function isEmptyKeyring({ serial, secrets, recovery, volumeKeys }: Keyring): boolean {
  return serial === 0 && secrets.keys.length === 0 && recovery === undefined && volumeKeys === undefined;
}

/** @returns undefined if any member may receive the keyring (I4) */
export function closedRecipients(
  { recipients, rotation }: Keyring,
  storeId: string | undefined,
): readonly string[] | undefined {
  return rotation?.phase !== "retire" && recipients?.storeId === storeId ? recipients?.servers : undefined;
}

/** The certificates of NAME.crt: the issuer's first. */
export function trustedCertificates({ issuer, alsoTrusted, next }: Authority): readonly string[] {
  return [issuer.certificatePem, ...alsoTrusted, ...(next === undefined ? [] : [next.certificatePem])];
}

/** The keyring in which the new keys are used. */
export function issuing(keyring: Keyring): Keyring {
  const { serviceAccount: signing, secrets } = keyring;
  const promote = ({ issuer, next, alsoTrusted, successions }: Authority): Authority =>
    next === undefined
      ? { issuer, alsoTrusted, successions }
      : { issuer: next, alsoTrusted: [issuer.certificatePem, ...alsoTrusted], successions };
  return {
    ...inPhase(keyring, "issue", promote),
    serviceAccount: signing && { keyPem: signing.nextPem ?? signing.keyPem, former: signing.former },
    secrets: { keys: secrets.keys, current: secrets.next ?? secrets.current },
  };
}

/** The keyring without the old CAs. @param untilMs when the tokens of the old service account key stop working */
export function retiring(keyring: Keyring, untilMs: number): Keyring {
  const { serviceAccount: signing, rotation } = keyring;
  const isRotated = rotation?.keys.includes("service-account") === true;
  const former = (signing?.former ?? []).map((key) =>
    isRotated ? { ...key, untilMs: Math.min(key.untilMs ?? untilMs, untilMs) } : key,
  );
  return {
    ...inPhase(keyring, "retire", (authority) => ({ ...authority, alsoTrusted: [] })),
    recipients: undefined,
    serviceAccount: signing && { ...signing, former },
  };
}

/** @returns undefined if no former service account key has expired */
export function withoutExpiredKeys(keyring: Keyring, nowMs: number): Keyring | undefined {
  const { serviceAccount: signing } = keyring;
  const former = signing?.former.filter(({ untilMs = Infinity }) => nowMs < untilMs) ?? [];
  if (signing === undefined || former.length === signing.former.length) return undefined;
  return { ...keyring, serial: keyring.serial + 1, serviceAccount: { ...signing, former } };
}

/** The newer of two, with the Secrets' keys (I2) and volume keys (I5) of both. Two leaders may have written the same serial. */
export function mergeKeyrings(left: Keyring, right: Keyring): Keyring {
  const withoutRecovery = (keyring: Keyring): Keyring => ({ ...keyring, recovery: undefined });
  const order =
    left.serial - right.serial ||
    compareJson(withoutRecovery(left), withoutRecovery(right)) ||
    compareJson(left, right);
  const [newer, older] = order < 0 ? [right, left] : [left, right];
  const merged = withVolumeKeys(withSecretsKeys(newer, older.secrets.keys), older.volumeKeys);
  return withRecoveryKey(merged, older.recovery);
}

/** Takes `offered` if it is the newer recovery key (I3). */
export function withRecoveryKey(keyring: Keyring, offered: RecoveryKey | undefined): Keyring {
  const { recovery: own } = keyring;
  if (offered === undefined) return keyring;
  const order = own === undefined ? 1 : offered.version - own.version || compareJson(offered, own);
  return order > 0 ? { ...keyring, recovery: offered } : keyring;
}

function compareJson(left: object, right: object): number {
  const [leftText, rightText] = [JSON.stringify(left), JSON.stringify(right)];
  if (leftText === rightText) return 0;
  return leftText < rightText ? -1 : 1;
}

/** Adds keys that only decrypt. */
export function withSecretsKeys(keyring: Keyring, keys: readonly SecretsKey[]): Keyring {
  const { secrets, serial } = keyring;
  const added = keys.filter(({ name }) => !secrets.keys.some((known) => known.name === name));
  if (added.length === 0) return keyring;
  return { ...keyring, serial: serial + 1, secrets: { ...secrets, keys: [...secrets.keys, ...added] } };
}

/** The higher serial makes a server of 0.6.0, which does not merge these keys, take the keyring that has them. */
export function withVolumeKeys(keyring: Keyring, keys: readonly SecretsKey[] = []): Keyring {
  const { volumeKeys = [], serial } = keyring;
  const added = keys.filter(({ name }) => !volumeKeys.some((known) => known.name === name));
  return added.length === 0 ? keyring : { ...keyring, serial: serial + 1, volumeKeys: [...volumeKeys, ...added] };
}

function inPhase(keyring: Keyring, phase: KeyPhase, change: (authority: Authority) => Authority): Keyring {
  const { rotation, serial } = keyring;
  const authorities = { ...keyring.authorities };
  for (const name of authorityNames) {
    const authority = authorities[name];
    if (authority !== undefined && rotation?.keys.includes(name) === true) authorities[name] = change(authority);
  }
  return { ...keyring, serial: serial + 1, rotation: rotation && { ...rotation, phase }, authorities };
}
