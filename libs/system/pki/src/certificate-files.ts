// Key pairs in a directory, as NAME.crt and NAME.key (mode 0600).
//
// Two files cannot be replaced atomically, so the new certificate is first written to NAME.crt.next. Replacing the key
// is the commit point: a reader that finds a pending certificate matching the key completes the rename.
import { join } from "node:path";
import type { Platform, WithPlatform } from "@triarch/platform";
import {
  certificateInfo,
  coversNames,
  isIssuedBy,
  isMatchingPair,
  isRenewalDue,
  splitCertificates,
  withChain,
} from "./certificate-info.ts";
import {
  type CaRequest,
  type CertificateRequest,
  createCa,
  createSigningKey,
  issueCertificate,
  type KeyPair,
  renewCa,
} from "./certificates.ts";
import { readOptionalFile, writePrivateFile } from "./private-files.ts";

/** The files of one key pair. */
export interface KeyPairPaths {
  readonly certificateFile: string;
  readonly keyFile: string;
}

/** The paths of NAME.crt and NAME.key. */
export function keyPairPaths(folder: string, name: string): KeyPairPaths {
  return { certificateFile: join(folder, `${name}.crt`), keyFile: join(folder, `${name}.key`) };
}

/**
 * Reads a key pair and completes an interrupted `writeKeyPair`.
 *
 * @returns undefined if neither file exists
 * @throws Error naming the missing file if only one exists
 */
export async function readKeyPair(paths: KeyPairPaths, { platform }: WithPlatform): Promise<KeyPair | undefined> {
  const keyPem = await readOptionalFile(paths.keyFile, { platform });
  const pending = await readOptionalFile(pendingFile(paths), { platform });
  if (keyPem !== undefined && pending !== undefined && isMatchingPair({ certificatePem: pending, keyPem })) {
    await promotePending(platform, paths);
  }
  const certificatePem = await readOptionalFile(paths.certificateFile, { platform });
  if (certificatePem === undefined && keyPem === undefined) return undefined;
  if (certificatePem === undefined || keyPem === undefined) {
    const missing = certificatePem === undefined ? paths.certificateFile : paths.keyFile;
    throw new Error(`${missing} is missing but the other file of the key pair exists; restore it or remove both`);
  }
  return { certificatePem, keyPem };
}

/** Replaces a key pair durably. After a crash, `readKeyPair` returns the old pair or the new one. */
export async function writeKeyPair(paths: KeyPairPaths, pair: KeyPair, { platform }: WithPlatform): Promise<void> {
  await writePrivateFile(pendingFile(paths), pair.certificatePem, { mode: 0o644, platform });
  await writePrivateFile(paths.keyFile, pair.keyPem, { platform });
  await promotePending(platform, paths);
}

/** Reads or creates a CA. A self-signed CA that is due, or was dated by a clock that was ahead, is signed again. Its key is never replaced. */
export async function ensureCa(
  folder: string,
  name: string,
  request: CaRequest,
  { platform }: WithPlatform,
): Promise<KeyPair> {
  const paths = keyPairPaths(folder, name);
  const existing = await readKeyPair(paths, { platform });
  if (existing !== undefined) {
    if (!isMatchingPair(existing)) {
      throw new Error(
        `${paths.certificateFile} and ${paths.keyFile} are damaged or do not match; restore them from another server or a backup`,
      );
    }
    const isDated =
      isRenewalDue(existing.certificatePem, request.nowMs) ||
      request.nowMs < certificateInfo(existing.certificatePem).notBeforeMs;
    if (!isDated || !isIssuedBy(existing.certificatePem, existing)) return existing;
  }
  const signed = existing === undefined ? await createCa(request) : await renewCa(existing, request);
  const alsoTrusted = splitCertificates(existing?.certificatePem ?? "").slice(1);
  const ca = { ...signed, certificatePem: withChain(signed.certificatePem, alsoTrusted.join("")) };
  await writeKeyPair(paths, ca, { platform });
  return ca;
}

/**
 * Reads a leaf certificate, or issues one with a new key if it is missing, due, outside its validity, damaged, signed by
 * another CA or lacks a requested name. `force` always issues one. `chainPem` follows a new certificate in its file.
 */
export async function ensureCertificate(
  folder: string,
  name: string,
  ca: KeyPair,
  request: CertificateRequest,
  { platform, force = false, chainPem = "" }: WithPlatform & { readonly force?: boolean; readonly chainPem?: string },
): Promise<KeyPair> {
  const paths = keyPairPaths(folder, name);
  const existing = force ? undefined : await readKeyPair(paths, { platform });
  if (existing !== undefined && isCurrent(existing, ca, request)) return existing;
  const issued = await issueCertificate(ca, request);
  const pair = { ...issued, certificatePem: withChain(issued.certificatePem, chainPem) };
  await writeKeyPair(paths, pair, { platform });
  return pair;
}

/** Reads or creates a key without a certificate, in NAME.key. @returns the PEM */
export async function ensureSigningKey(folder: string, name: string, { platform }: WithPlatform): Promise<string> {
  const { keyFile } = keyPairPaths(folder, name);
  const existing = await readOptionalFile(keyFile, { platform });
  if (existing !== undefined) return existing;
  const keyPem = await createSigningKey();
  await writePrivateFile(keyFile, keyPem, { platform });
  return keyPem;
}

function isCurrent(pair: KeyPair, ca: KeyPair, request: CertificateRequest): boolean {
  const { certificatePem } = pair;
  if (!isMatchingPair(pair) || !isIssuedBy(certificatePem, ca) || !coversNames(certificatePem, request)) return false;
  const { notBeforeMs, renewAtMs } = certificateInfo(certificatePem);
  return notBeforeMs <= request.nowMs && request.nowMs < renewAtMs;
}

function pendingFile(paths: KeyPairPaths): string {
  return `${paths.certificateFile}.next`;
}

async function promotePending(platform: Platform, paths: KeyPairPaths): Promise<void> {
  await platform.files.rename(pendingFile(paths), paths.certificateFile).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw error; // A concurrent reader or the writer has already renamed it.
  });
}
