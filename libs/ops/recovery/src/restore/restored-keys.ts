// The keys that a restore leaves in the data directory. It brings back the objects of the past, but no key that has been
// replaced since, and it loses no key of Secrets or volumes and no revocation.
import { hash } from "node:crypto";
import { join } from "node:path";
import type { Attachments } from "@triarch/backups";
import { readUserFile } from "@triarch/config-file";
import { keyringName, readKeyring, rootCredentials, secretsKeysIn, type DirectoryOf } from "@triarch/host-files";
import {
  emptyKeyring,
  isEmptyKeyring,
  withRecoveryKey,
  withSecretsKeys,
  withVolumeKeys,
  type Keyring,
  type SecretsKeys,
} from "@triarch/plans";
import { encodeLedger, readLedger } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { bundledKeyring, readManifest } from "../source/bundle.ts";
import { earlierTokenKeysFile, importPki, oldComponentsFile } from "./import-pki.ts";

export interface KeyOptions {
  readonly encryptionProviderConfig?: string;
  readonly pkiDir?: string;
  readonly newCredentials?: boolean;
  /** It gets new credentials, also with `pkiDir`, so that the original accepts none that it issues. */
  readonly copy?: boolean;
  /** Of the cluster that the snapshot is from. */
  readonly secretsKeys?: SecretsKeys;
}

export interface RestoredKeys {
  readonly keyring: Keyring;
  /** By path in the data directory. */
  readonly files: ReadonlyMap<string, Uint8Array | string>;
  readonly remove: readonly string[];
  /** `encryptionProviderConfig`, unless it is the output of `triarch secrets-encryption export`. */
  readonly ownConfiguration: string | undefined;
}

export async function restoredKeys(
  platform: Platform,
  directory: DirectoryOf<"local" | "server" | "empty">,
  attachments: Attachments,
  options: KeyOptions,
): Promise<RestoredKeys> {
  const { pki } = directory.paths;
  const { pkiDir, encryptionProviderConfig: flag } = options;
  const manifest = readManifest(attachments);
  // A damaged keyring must not block the restore of a bundle, which replaces it.
  const present = await readKeyring(pki, { platform }).catch((error: unknown) => {
    if (manifest === undefined) throw error;
    return emptyKeyring;
  });
  const bundled = bundledKeyring(attachments);
  const isSameCluster = directory.kind !== "empty" && directory.spec.clusterId === manifest?.clusterId;
  const base = manifest === undefined || (isSameCluster && present.serial > bundled.serial) ? present : bundled;
  const exported = flag === undefined ? undefined : secretsKeysIn(String(await readUserFile(flag, { platform })));
  const imported = pkiDir === undefined ? undefined : await readKeyring(pkiDir, { platform });

  const sources = [
    base.secrets,
    present.secrets,
    bundled.secrets,
    exported,
    imported?.secrets,
    options.secretsKeys,
  ].filter((keys) => keys !== undefined);
  const merged = withSecretsKeys(
    base,
    sources.flatMap(({ keys }) => keys).filter((key, i, all) => all.findIndex(({ name }) => name === key.name) === i),
  );
  const secrets = { ...merged.secrets, current: sources.find(({ current }) => current !== undefined)?.current };
  const isNew = options.newCredentials === true || options.copy === true;
  const isReplacing = isNew || pkiDir !== undefined;
  const restored: Keyring = isReplacing
    ? { ...emptyKeyring, serial: merged.serial, secrets: { ...secrets, next: undefined }, recovery: merged.recovery }
    : { ...merged, secrets };
  // An older backup does not bring back the private half of a recovery key that has been exported since.
  const recoveryKeys = isSameCluster ? [present.recovery, bundled.recovery] : [];
  // That key opens the original's later backups too.
  const withRecovery =
    options.copy === true ? { ...restored, recovery: undefined } : recoveryKeys.reduce(withRecoveryKey, restored);
  const volumeKeys = [present.volumeKeys, bundled.volumeKeys, imported?.volumeKeys];
  const keyring = volumeKeys.reduce<Keyring>(withVolumeKeys, withRecovery);

  const files = new Map<string, Uint8Array | string>();
  const remove: string[] = [];
  if (!isEmptyKeyring(keyring)) files.set(`pki/${keyringName}`, JSON.stringify(keyring));
  else if (platform.files.existsSync(join(pki, keyringName))) remove.push(`pki/${keyringName}`);
  // The revocations belong to the CAs, wherever those come from.
  const importedLedger = pkiDir === undefined ? [] : await readLedger(pkiDir, 0, { platform });
  for (const ledger of [
    attachments.get("pki/ledger.json"),
    importedLedger.length > 0 ? encodeLedger(importedLedger) : undefined,
  ]) {
    // Named by its content, so that a second restore before the next start does not replace it.
    if (ledger !== undefined) files.set(`pki/ledger.d/restored-${hash("sha256", ledger).slice(0, 12)}.json`, ledger);
  }
  const ownConfiguration = exported === undefined ? flag : undefined;
  if (isNew) {
    const issued = (await platform.files.readdir(pki).catch(() => [])).filter((name) => /\.(crt|key)$/.test(name));
    return { keyring, files, ownConfiguration, remove: [...remove, ...issued.map((name) => `pki/${name}`)] };
  }
  // The first start overwrites those that the keyring has replaced.
  const roots = pkiDir === undefined ? undefined : await importPki(platform, pkiDir);
  for (const path of [...rootCredentials, earlierTokenKeysFile, oldComponentsFile]) {
    const content = roots?.get(path) ?? attachments.get(path);
    if (content !== undefined) files.set(path, content);
  }
  return { keyring, files, ownConfiguration, remove };
}
