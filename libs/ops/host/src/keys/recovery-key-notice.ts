// What a server says when it is ready, until the recovery key has been exported.
import { readKeyring, type ClusterPaths } from "@triarch/host-files";
import type { Platform } from "@triarch/platform";

export async function recoveryKeyNotice(
  platform: Platform,
  { pki, root }: Pick<ClusterPaths, "pki" | "root">,
): Promise<string | undefined> {
  // The reconciler reports a keyring that cannot be read.
  const keyring = await readKeyring(pki, { platform }).catch(() => undefined);
  if (keyring === undefined || keyring.recovery?.isExported === true) return undefined;
  return (
    `run \`triarch recovery-key export FILE --data-dir ${root}\` and keep that file off the servers: ` +
    "if they are all lost, the default backups restore no Secret without it"
  );
}
