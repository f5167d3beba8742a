import type { ByteSource } from "@triarch/bbolt";
import type { Platform } from "@triarch/platform";
import type { Chunks } from "./files.ts";
import { EncryptionError, readSnapshotKey, sealedKeyId, unsealed } from "./sealed.ts";

const blockBytes = 256 * 1024;

/** The decrypted content of a `.sealed` file. @throws EncryptionError */
export async function* unsealFile(platform: Platform, file: string, keyFile: string | undefined): Chunks {
  await using handle = await platform.files.open(file, "r");
  const source: ByteSource = {
    sizeBytes: (await handle.stat()).size,
    read: async (offset, length) => {
      const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafeSlow(length), 0, length, offset);
      return buffer.subarray(0, bytesRead);
    },
  };
  if (keyFile === undefined) {
    throw new EncryptionError("keyFile", `${file} is encrypted with key ${await sealedKeyId(source)}: pass --key-file`);
  }
  const plain = await unsealed(source, await readSnapshotKey(keyFile, { platform }));
  for (let offset = 0; offset < plain.sizeBytes; offset += blockBytes) yield await plain.read(offset, blockBytes);
}
