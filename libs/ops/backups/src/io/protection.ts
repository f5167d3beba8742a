// How a backup is encrypted: with age for public keys, or in the sealed format with a hexadecimal key.
import type { Platform, WithPlatform } from "@triarch/platform";
import { ageEncrypter, recipientsOf } from "./age.ts";
import { BackupError, explaining } from "./errors.ts";
import type { Chunks } from "./files.ts";
import { readKeyText } from "./key-file.ts";
import { identitiesIn, recipientsIn } from "./key-text.ts";
import { readSnapshotKey, sealed } from "./sealed.ts";

/** At most one of the two is set. With neither, nothing is encrypted. */
export interface Protection {
  /** Public keys of age. */
  readonly recipients?: readonly string[] | undefined;
  /** A file of 64 hexadecimal digits. */
  readonly keyFile?: string | undefined;
}

export type Cipher = "age" | "sealed";

export function cipherOf({ recipients = [], keyFile }: Protection): Cipher | undefined {
  if (recipients.length > 0) return "age";
  return keyFile === undefined ? undefined : "sealed";
}

/**
 * Interprets `--key-file` and `--recipient`. The file may hold an age key, public keys of age, or a hexadecimal key.
 * @throws BackupError | EncryptionError
 */
export async function protectionOf(
  keyFile: string | undefined,
  { platform, given = [] }: WithPlatform & { readonly given?: readonly string[] | undefined },
): Promise<Protection> {
  const fromFile = keyFile === undefined ? [] : await publicKeysIn(platform, keyFile);
  if (keyFile !== undefined && fromFile.length === 0) {
    await readSnapshotKey(keyFile, { platform });
    if (given.length > 0) throw new BackupError("a hexadecimal key cannot be combined with --recipient");
    return { keyFile };
  }
  const recipients = [...new Set([...given, ...fromFile])];
  if (recipients.length === 0) return {};
  await ageEncrypter(recipients);
  return { recipients };
}

/** @returns a function that encrypts a stream, or passes it on if there is no key */
export async function encrypterOf(
  { recipients = [], keyFile }: Protection,
  { platform }: WithPlatform,
): Promise<(chunks: Chunks) => Chunks> {
  if (recipients.length > 0) return ageEncrypter(recipients);
  if (keyFile === undefined) return (chunks) => chunks;
  const key = await readSnapshotKey(keyFile, { platform });
  return (chunks) => sealed(platform, chunks, key);
}

/** Identifies the keys without revealing them. */
export async function protectionId(
  { recipients = [], keyFile }: Protection,
  { platform }: WithPlatform,
): Promise<string> {
  if (recipients.length > 0) return recipients.toSorted().join();
  return keyFile === undefined ? "" : (await readSnapshotKey(keyFile, { platform })).id;
}

async function publicKeysIn(platform: Platform, keyFile: string): Promise<readonly string[]> {
  const text = await explaining("cannot read the key file", () => readKeyText(platform, keyFile));
  return identitiesIn(text).length > 0 ? recipientsOf(keyFile, { platform }) : recipientsIn(text);
}
