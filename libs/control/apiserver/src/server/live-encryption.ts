// Follows `encryption.keysFile`, so that the keys of Secrets change without a restart.
import type { StoredResource } from "@triarch/api-storage";
import {
  combineConfigurations,
  parseEncryptionConfiguration,
  transformerFor,
  type KmsSeeds,
  type Transformer,
} from "@triarch/encryption";
import type { Platform } from "@triarch/platform";
import type { CredentialReloader } from "./credential-reload.ts";
import type { SecurityOptions } from "./security-config.ts";

/** Unreadable values cause at most one extra read of the file in this time. */
const rereadIntervalMs = 100;

/** @returns undefined if there is no file to follow */
export function liveEncryption(
  platform: Platform,
  { encryption, encryptionKeysFile: file }: SecurityOptions,
  reloader: Pick<CredentialReloader, "watch">,
): ((resource: StoredResource, seeds?: KmsSeeds) => Transformer) | undefined {
  if (file === undefined) return undefined;
  const load = () =>
    combineConfigurations(encryption, parseEncryptionConfiguration(platform.files.readFileSync(file), file));
  let configuration = load();
  let rereadAtMs = -Infinity;
  reloader.watch([file], () => void (configuration = load()));
  return (resource, seeds) => {
    const build = () => {
      const transformer = transformerFor(configuration, resource, seeds);
      const isReplaced = (): boolean => current().writeKey !== transformer.writeKey;
      return { configuration, transformer, isReplaced };
    };
    let cached = build();
    const current = (): Transformer => {
      if (cached.configuration !== configuration) cached = build();
      return cached.transformer;
    };
    /** The watch cache keeps the value, and it becomes stale there when another key comes first. */
    const read: Transformer["fromStorage"] = (storeKey, stored) => {
      const { value, stale, isStaleNow } = current().fromStorage(storeKey, stored);
      const { isReplaced } = cached;
      return { value, stale, isStaleNow: isStaleNow === undefined ? isReplaced : () => isReplaced() || isStaleNow() };
    };
    return {
      toStorage: (storeKey, plaintext) => current().toStorage(storeKey, plaintext),
      fromStorage: (storeKey, stored) => {
        try {
          return read(storeKey, stored);
        } catch (error) {
          // The key may have arrived since the last poll, and the watch cache would keep this failure.
          if (platform.clock.monotonicMs() - rereadAtMs < rereadIntervalMs) throw error;
          rereadAtMs = platform.clock.monotonicMs();
          configuration = load();
          return read(storeKey, stored);
        }
      },
    };
  };
}
