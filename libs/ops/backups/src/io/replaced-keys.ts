// Keeps the recovery keys that were replaced out of the recipients of a backup. No effects.

export interface RecoveryRecipient {
  readonly recipient: string;
  /** The public halves of the keys that it replaced. */
  readonly retired?: readonly string[] | undefined;
}

/** Wherever a replaced recovery key is named, the current one takes its place. */
export function withoutReplacedKeys(recipients: readonly string[], key: RecoveryRecipient | undefined): string[] {
  const current = recipients.map((named) => (key?.retired?.includes(named) === true ? key.recipient : named));
  return [...new Set(current)];
}
