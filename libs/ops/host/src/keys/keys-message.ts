// POST /v1/keys: a server sends its keyring and its ledger, and receives the other server's.
import { parseKeyring } from "@triarch/data-dir";
import type { Keyring } from "@triarch/host-plan";
import { messageOf } from "@triarch/operation";
import { parseLedgerEntries, type LedgerEntry } from "@triarch/pki";
import { HttpFailure } from "@triarch/supervisor";

export interface KeysMessage {
  readonly keyring: Keyring;
  readonly ledger: readonly LedgerEntry[];
}

/** @throws HttpFailure 400 */
export function parseKeysMessage(body: unknown): KeysMessage {
  const { keyring, ledger } = Object(body) as Record<string, unknown>;
  try {
    return { keyring: parseKeyring(JSON.stringify(keyring ?? {}), "the keyring"), ledger: parseLedgerEntries(ledger) };
  } catch (error) {
    throw new HttpFailure(400, messageOf(error));
  }
}
