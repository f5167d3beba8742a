// Validates everything that a bundle carries beside its snapshot, as a server does when it loads those files.
import { createPrivateKey, X509Certificate } from "node:crypto";
import { verificationKeys } from "@triarch/auth";
import type { Attachments } from "@triarch/backups";
import { decodeText, utf8Text } from "@triarch/base";
import { parseEncryptionConfiguration } from "@triarch/encryption";
import { caNames, fileSettings, mergeSettings, parseSettings, type BundleManifest } from "@triarch/host-files";
import {
  isFileSetting,
  settingList,
  settingNames,
  settingTable,
  type SettingName,
  type Settings,
} from "@triarch/plans";
import { messageOf, OperationError } from "@triarch/reporting";
import { isMatchingPair, splitCertificates } from "@triarch/pki";
import { attachment, bundledKeyring, bundledLedger, readManifest } from "../source/bundle.ts";

export interface BundleChecks {
  /** For the files whose schemas belong to the API server. @throws Error that names the problem */
  readonly validateFile?: ((setting: SettingName, content: Uint8Array) => Promise<void>) | undefined;
  /** A running server tolerates an invalid edit of such a file, so every backup may have it. This accepts the file. */
  readonly dropUnreadable?: boolean;
  readonly note?: ((text: string) => void) | undefined;
}

/** Accepts a snapshot that is not a bundle. @throws OperationError that names the file */
export async function validateBundle(attachments: Attachments, checks: BundleChecks): Promise<void> {
  const manifest = readManifest(attachments);
  if (manifest === undefined) return;
  bundledKeyring(attachments);
  bundledLedger(attachments);
  inFile("manifest.json", () => validateManifest(manifest));
  const pem = (name: string): string => utf8Text(attachment(attachments, name));
  for (const name of caNames) {
    const [certificate, key] = [`pki/${name}.crt`, `pki/${name}.key`];
    if (!attachments.has(certificate) && !attachments.has(key)) continue;
    inFile(certificate, () => {
      requireCertificates(pem(certificate));
      if (!isMatchingPair({ certificatePem: pem(certificate), keyPem: pem(key) }))
        throw new Error(`${key} is not its key`);
    });
  }
  if (attachments.has("pki/sa.key")) inFile("pki/sa.key", () => createPrivateKey(pem("pki/sa.key")));
  for (const name of fileSettings) {
    for (const file of settingList(manifest.settings, name))
      await validateSettingFile(name, attachment(attachments, file), checks);
  }
}

function validateManifest({ settings, local }: BundleManifest): void {
  // The manifest lists the attachments of a file setting, also where there is one.
  const values: Record<string, unknown> = { ...settings };
  for (const name of settingNames.filter((known) => isFileSetting(known) && known in settings)) {
    if (settingList(settings, name).length === 1) values[name] = settingList(settings, name)[0];
  }
  const parsed: Settings = parseSettings(values, { names: settingNames, prefix: "settings.", folder: "/" });
  mergeSettings(undefined, parsed);
  if (local === undefined) return;
  const { masters: servers, workers, basePort, runtime } = Object(local) as NonNullable<BundleManifest["local"]>;
  const hasCounts = [servers, workers, basePort].every(Number.isSafeInteger) && servers > 0 && workers >= 0;
  if (!hasCounts || basePort < 1 || basePort > 65_535 || settingTable.runtime.choices?.includes(runtime) !== true)
    throw new Error("local does not describe a local cluster");
}

async function validateSettingFile(name: SettingName, content: Uint8Array, checks: BundleChecks): Promise<void> {
  try {
    if (name === "encryption-provider-config") parseEncryptionConfiguration(content, name);
    else if (name === "oidc-ca-file") requireCertificates(decodeText(content));
    else if (name === "service-account-key-file") verificationKeys(decodeText(content));
    else await checks.validateFile?.(name, content);
  } catch (cause) {
    const failure = invalid(name, cause, "use another backup, or pass --drop-unreadable and correct the restored file");
    if (checks.dropUnreadable !== true) throw failure;
    checks.note?.(`warning: ${failure.message}; correct pki/${name}-0 before the first start`);
  }
}

function requireCertificates(pem: string): void {
  const certificates = splitCertificates(pem).map((certificate) => new X509Certificate(certificate));
  if (certificates.length === 0) throw new Error("it holds no certificate");
}

function inFile(name: string, validate: () => unknown): void {
  try {
    validate();
  } catch (cause) {
    throw invalid(name, cause, "use another backup, or the version of triarch that saved it");
  }
}

function invalid(name: string, cause: unknown, remedy: string): OperationError {
  const message = `the bundle's ${name} is invalid: ${messageOf(cause)}`;
  return new OperationError("damaged", message, { remedy: `${remedy}; nothing was changed`, cause });
}
