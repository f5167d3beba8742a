// pki/keyring.json, and the files that follow from it. Components read only those: the CAs, sa.key, sa.pub, and
// secrets-encryption.json, which is an ordinary EncryptionConfiguration.
import { createPublicKey, hash } from "node:crypto";
import { join } from "node:path";
import {
  authorityNames,
  emptyKeyring,
  trustedCertificates,
  withVolumeKeys,
  type Authority,
  type Keyring,
  type RecoveryKey,
  type SecretsKey,
  type SecretsKeys,
} from "@triarch/plans";
import { messageOf, OperationError } from "@triarch/reporting";
import {
  ensureSigningKey,
  isMatchingPair,
  keyPairPaths,
  publicKeyPin,
  readKeyPair,
  readOptionalFile,
  splitCertificates,
  writeKeyPair,
  writePrivateFile,
} from "@triarch/pki";
import type { Platform, WithPlatform } from "@triarch/platform";

export const keyringName = "keyring.json";
export const secretsKeysName = "secrets-encryption.json";
/** A second copy of the volume keys. Release 0.6.0 may drop them from the keyring, and leaves this file alone. */
const volumeKeysName = "volume-keys.json";

/** A supervisor reads the keyring in each pass, and validating it would be most of its idle work. */
let lastRead: { readonly content: string; readonly keyring: Keyring } | undefined;

/** Without the file, the keys of Secrets are taken from their own. @throws OperationError if it is unusable */
export async function readKeyring(pki: string, { platform }: WithPlatform): Promise<Keyring> {
  const content = await readOptionalFile(join(pki, keyringName), { platform });
  if (content !== undefined) {
    if (lastRead?.content !== content) lastRead = { content, keyring: parseKeyring(content, join(pki, keyringName)) };
    return lastRead.keyring;
  }
  return {
    ...emptyKeyring,
    secrets: secretsKeysIn(await readOptionalFile(join(pki, secretsKeysName), { platform })) ?? emptyKeyring.secrets,
  };
}

/** @throws OperationError "unknownFormat" */
export function parseKeyring(content: string, source: string): Keyring {
  const fail = (problem: string) =>
    new OperationError("unknownFormat", `cannot use ${source}: ${problem}`, {
      remedy: "copy it from another server, or use the version of triarch that wrote it",
    });
  const keyring = parseQuietly(content) as Partial<Keyring> | undefined;
  if (keyring?.formatVersion !== 1) throw fail("it is damaged or has an unknown format version");
  try {
    return validated(keyring as Keyring);
  } catch (error) {
    throw fail(messageOf(error));
  }
}

export function writeKeyring(pki: string, keyring: Keyring, { platform }: WithPlatform): Promise<void> {
  return writePrivateFile(join(pki, keyringName), JSON.stringify(keyring), { platform });
}

export function keyringDigest(keyring: Keyring): string {
  return hash("sha256", JSON.stringify(keyring));
}

/** Identifies the CAs of a bundle and their order. It does not change when a CA is signed again. */
export function trustDigest(caPem: string): string {
  return hash("sha256", splitCertificates(caPem).map(publicKeyPin).join());
}

/** Makes the files agree with the keyring. It may be interrupted and repeated. */
export async function installKeyring(platform: Platform, pki: string, keyring: Keyring): Promise<void> {
  const { authorities, serviceAccount, secrets } = keyring;
  const replace = async (name: string, content: string): Promise<void> => {
    if ((await readOptionalFile(join(pki, name), { platform })) !== content)
      await writePrivateFile(join(pki, name), content, { platform });
  };
  await replace(secretsKeysName, secretsKeysText(secrets));
  const whole = withVolumeKeys(keyring, await readSpareVolumeKeys(platform, pki));
  // The serial stays, because this keyring may be outdated in other ways. A merge spreads the keys all the same.
  if (whole !== keyring) await writeKeyring(pki, { ...whole, serial: keyring.serial }, { platform });
  if (whole.volumeKeys !== undefined) await replace(volumeKeysName, JSON.stringify(whole.volumeKeys));
  const { keyPem = await ensureSigningKey(pki, "sa", { platform }), nextPem = [], former = [] } = serviceAccount ?? {};
  const verifying = [...[keyPem, nextPem].flat().map(publicHalfOf), ...former.map(({ publicKeyPem }) => publicKeyPem)];
  await replace("sa.pub", [...new Set(verifying)].join(""));
  await replace("sa.key", keyPem);
  for (const name of authorityNames) {
    const authority = authorities[name];
    if (authority === undefined) continue;
    const paths = keyPairPaths(pki, name);
    const installed = await readKeyPair(paths, { platform }).catch(() => undefined);
    if (
      installed !== undefined &&
      isMatchingPair(installed) &&
      trustDigest(installed.certificatePem) === trustDigest(bundleOf(authority))
    )
      continue;
    await writeKeyPair(paths, { certificatePem: bundleOf(authority), keyPem: authority.issuer.keyPem }, { platform });
  }
}

async function readSpareVolumeKeys(platform: Platform, pki: string): Promise<readonly SecretsKey[]> {
  const keys = parseQuietly((await readOptionalFile(join(pki, volumeKeysName), { platform })) ?? "");
  return Array.isArray(keys) ? keys.filter(isSecretsKey) : [];
}

export function publicHalfOf(keyPem: string): string {
  return createPublicKey(keyPem).export({ type: "spki", format: "pem" });
}

/** The name is random, so that the keys of two clusters, or of two histories of one, never share it. */
export function newSecretsKey({ platform }: WithPlatform<"random">): SecretsKey {
  return {
    name: `triarch-${platform.random.bytes(6).toString("hex")}`,
    secret: platform.random.bytes(32).toString("base64"),
  };
}

/** Plaintext stays readable, because an older backup may contain it. */
export function secretsKeysText({ keys, current }: SecretsKeys): string {
  const ordered = keys.toSorted((left, right) => Number(right.name === current) - Number(left.name === current));
  const encrypting = keys.length === 0 ? [] : [{ secretbox: { keys: ordered } }];
  const providers = current === undefined ? [{ identity: {} }, ...encrypting] : [...encrypting, { identity: {} }];
  const configuration = {
    apiVersion: "apiserver.config.k8s.io/v1",
    kind: "EncryptionConfiguration",
    resources: [{ resources: ["secrets"], providers }],
  };
  return `${JSON.stringify(configuration, undefined, 2)}\n`;
}

/** @returns undefined unless `secretsKeysText` wrote the content */
export function secretsKeysIn(content: string | undefined): SecretsKeys | undefined {
  type Written = {
    readonly resources?: readonly {
      readonly providers?: readonly { readonly secretbox?: { readonly keys?: SecretsKey[] } }[];
    }[];
  };
  const parsed = parseQuietly(content ?? "") as Written | undefined;
  const [first, second] = [parsed?.resources?.[0]?.providers ?? []].flat();
  const keys = (first?.secretbox ?? second?.secretbox)?.keys ?? [];
  if (!Array.isArray(keys) || !keys.every(isSecretsKey)) return undefined;
  const secrets = first?.secretbox === undefined ? { keys } : { keys, current: keys[0]?.name };
  return JSON.stringify(JSON.parse(secretsKeysText(secrets))) === JSON.stringify(parsed) ? secrets : undefined;
}

/** The digest of this machine's ca.crt. */
export async function readTrust(pki: string, { platform }: WithPlatform): Promise<string> {
  return trustDigest(await platform.files.readFile(keyPairPaths(pki, "ca").certificateFile, "utf8"));
}

function bundleOf(authority: Authority): string {
  return trustedCertificates(authority).flatMap(splitCertificates).join("");
}

function validated(keyring: Keyring): Keyring {
  const { serial, authorities, serviceAccount, secrets } = keyring;
  if (!Number.isSafeInteger(serial) || serial < 0) throw new Error("its serial is invalid");
  const names = [undefined, ...secrets.keys.map(({ name }) => name)];
  if (!secrets.keys.every(isSecretsKey) || !names.includes(secrets.current) || !names.includes(secrets.next))
    throw new Error("a key of Secrets is invalid");
  for (const [name, authority] of Object.entries(authorities)) {
    if (![authority.issuer, authority.next ?? []].flat().every(isMatchingPair))
      throw new Error(`the key of ${name} does not match its certificate`);
    trustDigest(bundleOf(authority));
  }
  if (serviceAccount !== undefined) publicHalfOf(serviceAccount.keyPem);
  if (keyring.recovery !== undefined && !isRecoveryKey(keyring.recovery))
    throw new Error("the recovery key is invalid");
  if (keyring.volumeKeys?.every(isSecretsKey) === false) throw new Error("a volume key is invalid");
  return keyring;
}

export function isRecoveryKey(value: unknown): value is RecoveryKey {
  const { version, recipient, identity = "", isExported } = Object(value) as Record<string, unknown>;
  const { retired = [], exposedSecretsKeys = [] } = Object(value) as Record<string, unknown>;
  const isNames = (list: unknown): boolean => Array.isArray(list) && list.every((name) => typeof name === "string");
  if (!isNames(retired) || !isNames(exposedSecretsKeys)) return false;
  const hasRecipient = typeof recipient === "string" && /^age1[\da-z]{58}$/.test(recipient);
  return (
    Number.isSafeInteger(version) && hasRecipient && typeof identity === "string" && typeof isExported === "boolean"
  );
}

function isSecretsKey(value: unknown): value is SecretsKey {
  const { name, secret } = Object(value) as Record<string, unknown>;
  return (
    typeof name === "string" &&
    /^triarch-[\da-f]{12}$/.test(name) &&
    typeof secret === "string" &&
    /^[A-Za-z\d+/]{43}=$/.test(secret)
  );
}

/** The parser's message would quote a key. */
function parseQuietly(content: string): unknown {
  try {
    return JSON.parse(content);
  } catch {
    return undefined;
  }
}
