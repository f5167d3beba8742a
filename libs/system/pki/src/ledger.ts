// The record of the client certificates that a cluster has handed out, and of their revocation. It is
// kept beside the keys and not in the store, so that it needs no quorum and a restore does not rewind it.
//
// Invariants:
//  I1. Entries and their marks are only added, so copies merge in any order and no revocation is undone.
//  I2. Only the supervisor writes ledger.json. Other processes leave files in ledger.d, which it folds in.
import { join } from "node:path";
import type { Platform, WithPlatform } from "@triarch/platform";
import { backdateMs, certificateInfo, publicKeyPin, serialNumberOf } from "./certificate-info.ts";
import { readOptionalFile, writePrivateFile } from "./private-files.ts";

export interface LedgerEntry {
  /** The serial number, in lower-case hexadecimal. */
  readonly id: string;
  readonly user: string;
  readonly groups: readonly string[];
  readonly issuedAtMs: number;
  readonly expiresAtMs: number;
  /** The pin of the CA's public key. */
  readonly issuerPin: string;
  /** The first certificate of the kubeconfig that this one renews. Revoking one of them revokes all. */
  readonly renews?: string | undefined;
  /** Set in the certificates that a server issued to itself. `member` is `STORE/MEMBER`. */
  readonly server?: { readonly name: string; readonly member: string } | undefined;
  /** It was revoked because that member was removed. */
  readonly isRemoved?: true | undefined;
  readonly revokedAtMs?: number | undefined;
}

/** A revoked entry is kept this long after it expires, so that a clock that is ahead does not end a revocation. */
const keptAfterExpiryMs = 30 * 86_400_000;

export function ledgerPaths(folder: string) {
  return { file: join(folder, "ledger.json"), inbox: join(folder, "ledger.d") };
}

export function ledgerEntryOf(certificatePem: string, issuerPem: string): LedgerEntry {
  const {
    commonName: user,
    organizations: groups,
    notBeforeMs,
    notAfterMs: expiresAtMs,
  } = certificateInfo(certificatePem);
  return {
    id: serialNumberOf(certificatePem),
    user,
    groups,
    issuedAtMs: notBeforeMs + backdateMs,
    expiresAtMs,
    issuerPin: publicKeyPin(issuerPem),
  };
}

/** The newest certificate of each user's kubeconfig that is neither revoked nor expired. */
export function usableKubeconfigs(ledger: readonly LedgerEntry[], nowMs: number): readonly LedgerEntry[] {
  const revoked = new Set(revokedSerials(ledger));
  return newestOfEach(ledger).filter(
    ({ id, server, expiresAtMs }) => server === undefined && !revoked.has(id) && nowMs < expiresAtMs,
  );
}

/** Leaves out the certificates that have been renewed. */
export function newestOfEach(ledger: readonly LedgerEntry[]): readonly LedgerEntry[] {
  const inOrder = ledger.toSorted(
    (left, right) =>
      Number(left.renews !== undefined) - Number(right.renews !== undefined) || left.issuedAtMs - right.issuedAtMs,
  );
  return [
    ...new Map(
      inOrder.map((entry) => [entry.server === undefined ? (entry.renews ?? entry.id) : `server ${entry.id}`, entry]),
    ).values(),
  ];
}

/** The union, sorted by id. Of two versions of an entry, the one that was revoked first wins (I1). */
export function mergeLedgers(ledgers: readonly (readonly LedgerEntry[])[], nowMs: number): readonly LedgerEntry[] {
  const byId = new Map<string, LedgerEntry>();
  for (const entry of ledgers.flat()) {
    const known = byId.get(entry.id);
    if (known === undefined || precedes(entry, known)) byId.set(entry.id, entry);
  }
  const revoked = new Set(revokedSerials([...byId.values()]));
  return [...byId.values()]
    .filter(({ id, expiresAtMs }) => nowMs < expiresAtMs + (revoked.has(id) ? keptAfterExpiryMs : 0))
    .sort((left, right) => (left.id < right.id ? -1 : 1));
}

function precedes(left: LedgerEntry, right: LedgerEntry): boolean {
  const revokedAtMs = (entry: LedgerEntry): number => entry.revokedAtMs ?? Infinity;
  if (left.isRemoved !== right.isRemoved) return left.isRemoved === true;
  if (revokedAtMs(left) !== revokedAtMs(right)) return revokedAtMs(left) < revokedAtMs(right);
  return JSON.stringify(left) < JSON.stringify(right);
}

/** The serial numbers that are revoked, with every earlier and later renewal of each. */
export function revokedSerials(ledger: readonly LedgerEntry[]): readonly string[] {
  const revoked = new Set(ledger.filter((entry) => entry.revokedAtMs !== undefined).map(({ id }) => id));
  for (let before = 0; before < revoked.size;) {
    before = revoked.size;
    for (const { id, renews } of ledger) {
      if (renews !== undefined && (revoked.has(id) || revoked.has(renews))) revoked.add(id).add(renews);
    }
  }
  return [...revoked].sort();
}

export function encodeLedger(entries: readonly LedgerEntry[]): string {
  return JSON.stringify({ formatVersion: 1, entries });
}

/** @throws Error unless `encodeLedger` wrote it */
export function decodeLedger(content: string): readonly LedgerEntry[] {
  const { formatVersion, entries } = Object(JSON.parse(content)) as { formatVersion?: unknown; entries?: unknown };
  if (formatVersion !== 1) throw new Error(`unknown format version ${String(formatVersion)}`);
  return parseLedgerEntries(entries);
}

/** @throws Error unless it is a list of entries */
export function parseLedgerEntries(value: unknown): readonly LedgerEntry[] {
  if (Array.isArray(value) && value.every(isEntry)) return value;
  throw new Error("an entry of the ledger is invalid");
}

function isEntry(value: unknown): value is LedgerEntry {
  const { id, expiresAtMs, user, groups, issuerPin, issuedAtMs } = Object(value) as Record<string, unknown>;
  if (typeof id !== "string" || !/^[\da-f]{1,64}$/.test(id) || typeof expiresAtMs !== "number") return false;
  const hasIssuer = typeof issuerPin === "string" && typeof issuedAtMs === "number";
  return typeof user === "string" && Array.isArray(groups) && hasIssuer;
}

/** May be called by any process (I2). */
export function addToLedger(
  folder: string,
  entries: readonly LedgerEntry[],
  { platform }: WithPlatform,
): Promise<void> {
  return writePrivateFile(join(ledgerPaths(folder).inbox, `${platform.random.uuid()}.json`), encodeLedger(entries), {
    platform,
  });
}

/** The files that have not been folded in yet. */
async function pendingLedgerFiles(platform: Platform, folder: string): Promise<readonly string[]> {
  const { inbox } = ledgerPaths(folder);
  const names = await platform.files.readdir(inbox).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw error;
    return [];
  });
  return names.filter((name) => name.endsWith(".json")).map((name) => join(inbox, name));
}

/** All entries on this machine. The pending files are read first, because folding moves entries out of them. */
export async function readLedger(
  folder: string,
  nowMs: number,
  { platform }: WithPlatform,
): Promise<readonly LedgerEntry[]> {
  const ledgers: (readonly LedgerEntry[])[] = [];
  for (const file of [...(await pendingLedgerFiles(platform, folder)), ledgerPaths(folder).file])
    ledgers.push(await readEntries(platform, file));
  return mergeLedgers(ledgers, nowMs);
}

/** Only for the supervisor (I2). @returns the new ledger */
export async function foldLedger(
  folder: string,
  added: readonly LedgerEntry[],
  nowMs: number,
  { platform }: WithPlatform,
): Promise<readonly LedgerEntry[]> {
  const pending = await pendingLedgerFiles(platform, folder);
  const ledger = mergeLedgers([await readLedger(folder, nowMs, { platform }), added], nowMs);
  const { file } = ledgerPaths(folder);
  const content = encodeLedger(ledger);
  if (content !== ((await readOptionalFile(file, { platform })) ?? encodeLedger([])))
    await writePrivateFile(file, content, { platform });
  for (const folded of pending) await platform.files.rm(folded, { force: true });
  return ledger;
}

async function readEntries(platform: Platform, file: string): Promise<readonly LedgerEntry[]> {
  const content = await readOptionalFile(file, { platform });
  if (content === undefined) return [];
  try {
    return decodeLedger(content);
  } catch (cause) {
    const remedy = "if it is damaged, delete it: the other servers send theirs";
    throw new Error(`cannot use ${file}: ${(cause as Error).message}; ${remedy}`, { cause });
  }
}
