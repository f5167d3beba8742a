// Hosts that have been removed and join tokens that have been deleted stay so after a restore to an earlier point. Pure.
import { objectAt, textAt, type JsonObject } from "@triarch/apimachinery";
import {
  bootstrapSecretName,
  decodeHostRecord,
  encodeHostRecord,
  hostRecordName,
  isHostRemoved,
  revokedRecord,
  type HostRecord,
} from "@triarch/auth/internal";
import type { LedgerEntry } from "@triarch/pki/internal";
import type { EditableRows, RowEditor } from "../row-edits.ts";
import { metadataField } from "../stored-objects.ts";

export interface Access {
  /** By name. */
  readonly hosts: ReadonlyMap<string, HostRecord & { readonly isRemoved: boolean }>;
  /** The keys of their Secrets. */
  readonly tokens: ReadonlySet<string>;
}

const secretPrefix = "/registry/secrets/kube-system/";
const hostPrefix = secretPrefix + hostRecordName("");
const tokenPrefix = secretPrefix + bootstrapSecretName("");
const nodePrefix = "/registry/minions/";
export const accessPrefixes = [hostPrefix, tokenPrefix, nodePrefix];

export function accessIn(rows: EditableRows): Access {
  const nodeUids = new Map(rows.objects(nodePrefix).map(([key, node]) => [key, metadataField(node, "uid")]));
  const nodeKeys = new Set(rows.keys(nodePrefix));
  const hosts = new Map<string, HostRecord & { isRemoved: boolean }>();
  for (const [, secret] of rows.objects(hostPrefix)) {
    const record = recordIn(secret);
    if (record === undefined) continue;
    const nodeKey = nodePrefix + record.name;
    // A Node that cannot be decoded has not been deleted.
    const nodeUid = nodeKeys.has(nodeKey) ? (nodeUids.get(nodeKey) ?? record.nodeUid ?? "") : undefined;
    hosts.set(record.name, { ...record, isRemoved: isHostRemoved(record, nodeUid) });
  }
  return { hosts, tokens: new Set(rows.keys(tokenPrefix)) };
}

/** @param present undefined if no state after the snapshot's is known */
export function keepAccess(present: Access | undefined, ledger: readonly LedgerEntry[]): RowEditor {
  const isGone = (past: HostRecord): boolean => {
    if (past.role === "server" && isServerRemoved(past.name, ledger)) return true;
    const now = present?.hosts.get(past.name);
    if (now === undefined) return false;
    // A server that has rejoined a restored store has a record without a secret, and is the same host.
    const isAnotherHost = now.secretHash !== past.secretHash && (now.secretHash !== "" || now.replaced === true);
    return now.isRemoved || isAnotherHost;
  };
  const edit = (rows: EditableRows): string[] => {
    const past = accessIn(rows);
    const removed: string[] = [];
    for (const [key, secret] of rows.objects(hostPrefix)) {
      const record = recordIn(secret);
      if (record === undefined || past.hosts.get(record.name)?.isRemoved === true || !isGone(record)) continue;
      rows.putObject(key, { ...secret, data: encodeHostRecord(revokedRecord(record)) });
      rows.omit(nodePrefix + record.name);
      removed.push(record.name);
    }
    for (const key of past.tokens) if (present?.tokens.has(key) === false) rows.omit(key);
    if (removed.length === 0) return [];
    return [
      `These hosts have been removed or replaced since, and return only with a new join token: ${removed.join(", ")}.`,
    ];
  };
  return { prefixes: accessPrefixes, edit };
}

/** A server that has joined again under its name has newer certificates. */
function isServerRemoved(name: string, ledger: readonly LedgerEntry[]): boolean {
  const own = ledger.filter(({ server }) => server?.name === name);
  return own.sort((left, right) => right.issuedAtMs - left.issuedAtMs)[0]?.isRemoved === true;
}

function recordIn(secret: JsonObject): HostRecord | undefined {
  return decodeHostRecord(textAt(objectAt(secret, "data"), "host"));
}
