// Gives a cluster of servers its recovery key: after `--cluster-init`, an upgrade, or a restore without one.
import { generateAgeKey } from "@triarch/backups";
import { keyringDigest } from "@triarch/host-files";
import type { Keyring, RecoveryKey } from "@triarch/plans";
import type { LeaderPass, LeaderTask } from "../leader-task.ts";

export class RecoveryKeyTask implements LeaderTask {
  readonly name = "recoveryKey";
  #searchedVersion: number | undefined;

  async sync(pass: LeaderPass): Promise<boolean> {
    const { keys, reports } = pass;
    const keyring = await keys.readKeyring();
    if (keyring.recovery !== undefined) return this.#findReplaced(pass, keyring, keyring.recovery);
    // The higher serial makes the other servers take the keyring, so it must not be given to an outdated one.
    const digest = keyringDigest(keyring);
    if (reports.some(({ installed }) => (installed?.keyring ?? digest) !== digest)) return false;
    const { content: identity, recipient } = await generateAgeKey();
    const recovery = { version: 1, recipient, identity, isExported: false, retired: [] };
    await keys.writeKeyring({ ...keyring, serial: keyring.serial + 1, recovery });
    return true;
  }

  /** Release 0.4.0 recorded the keys that an export replaced only in the log, and its policy may still name them. */
  async #findReplaced({ keys }: LeaderPass, keyring: Keyring, key: RecoveryKey): Promise<boolean> {
    if (key.retired !== undefined || !key.isExported || this.#searchedVersion === key.version) return false;
    const retired = exportedBefore((await keys.readSupervisorLog?.()) ?? "", key.recipient);
    if (retired.length > 0)
      await keys.writeKeyring({ ...keyring, recovery: { ...key, version: key.version + 1, retired } });
    this.#searchedVersion = key.version;
    return retired.length > 0;
  }
}

/** The other recovery keys that the log shows before the last export of `current`. */
function exportedBefore(log: string, current: string): string[] {
  const exports = [...log.matchAll(/ exported the recovery key (age1[\da-z]{58})\b/g)].map(([, key = ""]) => key);
  return [...new Set(exports.slice(0, exports.lastIndexOf(current) + 1))].filter((key) => key !== current);
}
