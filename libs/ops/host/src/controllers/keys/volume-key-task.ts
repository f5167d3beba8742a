// Creates the key from which the passwords of the volumes' repositories derive, when an API server first needs it.
// It then names the key in the store, once the loss of a minority of the servers can no longer lose it.
import { backupKeys, encodeRecord } from "@triarch/backups";
import { utf8 } from "@triarch/base";
import { keyringDigest, newSecretsKey } from "@triarch/host-files";
import { withVolumeKeys } from "@triarch/plans";
import type { LeaderPass, LeaderTask } from "../leader-task.ts";

const writeTimeoutMs = 3_000;

export class VolumeKeyTask implements LeaderTask {
  readonly name = "volumeKey";

  async sync({ cluster, keys, reports, quorum, leader, store, random }: LeaderPass): Promise<boolean> {
    if (cluster.status?.backup?.awaitsVolumeKey !== true) return false;
    const keyring = await keys.readKeyring();
    const digest = keyringDigest(keyring);
    const [key] = keyring.volumeKeys ?? [];
    if (key === undefined) {
      // The higher serial makes the other servers take the keyring, so it must not be given to an outdated one.
      if (reports.every(({ installed }) => (installed?.keyring ?? digest) === digest))
        await keys.writeKeyring(withVolumeKeys(keyring, [newSecretsKey({ platform: { random } })]));
      return true;
    }
    const voters = quorum.members.filter(({ isLearner }) => !isLearner);
    const holders = voters.filter(({ name }) =>
      reports.some((report) => report.name === name && report.installed?.keyring === digest),
    );
    if (2 * holders.length <= voters.length) return true;
    await store.call({ url: leader.endpoint.etcdUrl, timeoutMs: writeTimeoutMs }, (client) =>
      client.put({ key: utf8(backupKeys.volumeKey), value: encodeRecord({ name: key.name }) }),
    );
    return true;
  }
}
