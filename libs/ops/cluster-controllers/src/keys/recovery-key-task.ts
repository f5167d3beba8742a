// Gives a cluster of servers its recovery key: after `--cluster-init`, an upgrade, or a restore without one.
import { generateAgeKey } from "@triarch/backup";
import { keyringDigest } from "@triarch/host-files";
import type { LeaderPass, LeaderTask } from "../leader-task.ts";

export class RecoveryKeyTask implements LeaderTask {
  readonly name = "recoveryKey";

  async sync({ keys, reports }: LeaderPass): Promise<boolean> {
    const keyring = await keys.readKeyring();
    if (keyring.recovery !== undefined) return false;
    // The higher serial makes servers of 0.3.0 take the keyring, so it must not be given to an outdated one.
    const digest = keyringDigest(keyring);
    if (reports.some(({ installed }) => (installed?.keyring ?? digest) !== digest)) return false;
    const { content: identity, recipient } = await generateAgeKey();
    const recovery = { version: 1, recipient, identity, isExported: false };
    await keys.writeKeyring({ ...keyring, serial: keyring.serial + 1, recovery });
    return true;
  }
}
