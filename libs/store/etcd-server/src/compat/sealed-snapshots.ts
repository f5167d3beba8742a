// The released functions that also read `.sealed` snapshots, a format of `@triarch/backup`.
import { EncryptionError, isSealed, readSnapshotKey, sealedKeyId, unsealed, type Chunks } from "@triarch/backup";
import { systemPlatform, type OnPlatform } from "@triarch/platform";
import { restoreMember, type RestoreMemberOptions, type RestoreResult } from "../snapshot/restore.ts";
import { blockBytes, openPlainSnapshot, type SnapshotSource } from "../snapshot/snapshot-source.ts";

export { EncryptionError, readSnapshotKey, type EncryptionFailure } from "@triarch/backup";

export interface RestoreOptions extends RestoreMemberOptions {
  /** For an encrypted file. */
  readonly keyFile?: string;
}

/**
 * `restoreMember` for a plain or an encrypted file.
 * @throws EncryptionError if the file is encrypted and the key is missing or wrong, or the file was altered
 */
export function restoreIntoDataDir(
  options: RestoreOptions,
  { platform = systemPlatform }: OnPlatform = {},
): Promise<RestoreResult> {
  return restoreMember(platform, options, (file) => openSnapshotSource(file, options.keyFile, { platform }));
}

/**
 * @param keyFile needed for an encrypted file
 * @throws EncryptionError | the system's error when the file cannot be read
 */
export async function openSnapshotSource(
  file: string,
  keyFile?: string,
  { platform = systemPlatform }: OnPlatform = {},
): Promise<SnapshotSource> {
  const source = await openPlainSnapshot(platform, file);
  try {
    if (!(await isSealed(source))) return source;
    if (keyFile === undefined) {
      throw new EncryptionError(
        "keyFile",
        `${file} is encrypted with key ${await sealedKeyId(source)}: pass --key-file`,
      );
    }
    return {
      ...(await unsealed(source, await readSnapshotKey(keyFile, { platform }))),
      encrypted: true,
      close: () => source.close(),
    };
  } catch (error) {
    await source.close();
    throw error;
  }
}

/** The decrypted content of a `.sealed` file. */
export async function* unsealFile(
  file: string,
  keyFile: string | undefined,
  { platform = systemPlatform }: OnPlatform = {},
): Chunks {
  const source = await openSnapshotSource(file, keyFile, { platform });
  try {
    for (let offset = 0; offset < source.sizeBytes; offset += blockBytes) yield await source.read(offset, blockBytes);
  } finally {
    await source.close();
  }
}
