// Which keys open the backups that are written from now on. Pure.
import { cipherOf, type LeaderRecord, type SnapshotSchedule, withoutReplacedKeys } from "@triarch/backups";

type RecoveryKeyState = NonNullable<LeaderRecord["recoveryKey"]>;

interface ReplacedKeyRisk {
  readonly code: "replacedKeyOpensBackups";
  readonly message: string;
  readonly remedy: string;
}

interface Protected {
  readonly schedule: SnapshotSchedule | undefined;
  readonly recipients?: readonly string[];
  readonly leader?: { readonly recoveryKey?: RecoveryKeyState | undefined } | undefined;
}

/** The public keys that open new snapshots, segments or recovery files. */
export function recipientsOfBackups(schedule: SnapshotSchedule, key: RecoveryKeyState | undefined): string[] {
  return withoutReplacedKeys([...(schedule.recipients ?? []), ...(key === undefined ? [] : [key.recipient])], key);
}

/** One line for `triarch status`. @returns undefined if nothing is encrypted */
export function recipientsLine({ schedule, recipients = [], leader }: Protected): string | undefined {
  if (schedule === undefined) return undefined;
  const keys = recipients.map((key) => (key === leader?.recoveryKey?.recipient ? `${key} (the recovery key)` : key));
  if (schedule.keyFile !== undefined) keys.push(`the hexadecimal key in ${schedule.keyFile}`);
  if (keys.length === 0) return undefined;
  const subject = cipherOf(schedule) === undefined ? "the keys in new backups" : "new backups";
  return `${subject} open with: ${keys.join(", ")}`;
}

export function replacedKeyRisks(schedule: SnapshotSchedule, key: RecoveryKeyState | undefined): ReplacedKeyRisk[] {
  if (key === undefined) return [];
  if (key.isSecretsKeyExposed === true && cipherOf(schedule) === undefined) {
    const message = "a replaced recovery key can still read new Secrets, because their key is in the older backups";
    return [{ code: "replacedKeyOpensBackups", message, remedy: "run `triarch secrets-encryption rotate`" }];
  }
  // `export --new` of 0.4.0 wrote the former keys after the new one, and a schedule with that file took them all.
  const { recipients = [] } = schedule;
  const following = recipients.includes(key.recipient) ? recipients.slice(recipients.indexOf(key.recipient) + 1) : [];
  if (key.retired !== undefined || following.length === 0) return [];
  return [
    {
      code: "replacedKeyOpensBackups",
      message: `new backups are also encrypted for ${following.join(", ")}, which may be a replaced recovery key`,
      remedy: `run \`triarch snapshot schedule --recipient ${key.recipient}\`, with a --recipient before it for each key of your own`,
    },
  ];
}
