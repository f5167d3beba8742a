// The replacement of a recovery key also replaces the key of Secrets.
import { openCluster, type ClusterTarget } from "@triarch/cluster-api";
import { typedSettings } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import { rotateKeys, type RotationOptions } from "./rotation.ts";

/** The first may only finish a rotation whose key is already in the older backups. */
const rotationsMax = 2;

/**
 * The former recovery key finds the key of Secrets in any older recovery file, and would read the Secrets of every later
 * backup that is not encrypted. @returns false if the operator's own configuration holds that key
 */
export async function replaceExposedSecretsKey(
  platform: Platform,
  target: ClusterTarget,
  exposed: readonly string[],
  options: Pick<RotationOptions, "progress" | "signal">,
): Promise<boolean> {
  const cluster = await openCluster(target, { platform });
  if (typedSettings(cluster.settings).encryptionProviderConfig !== undefined) return false;
  for (let rotations = 0; rotations < rotationsMax; rotations++) {
    const { current } = await cluster.readSecretsKeys();
    if (current === undefined || !exposed.includes(current)) break;
    options.progress.note(
      "replacing the key of Secrets too, because the former recovery key finds it in older backups",
    );
    await rotateKeys(target, { keys: ["secrets"] }, { ...options, wait: true }, { platform });
  }
  return true;
}
