// A restore to an earlier point keeps who has access now: hosts that have joined stay members, and hosts that have been
// removed and join tokens that have been deleted stay so. Pure.
import { listAt, objectAt, textAt, type JsonObject } from "@triarch/apimachinery";
import {
  bootstrapSecretName,
  decodeHostRecord,
  encodeHostRecord,
  hostRecordName,
  isHostRemoved,
  revokedRecord,
  type HostRecord,
} from "@triarch/auth";
import type { LedgerEntry } from "@triarch/pki";
import type { EditableRows, RowEditor } from "../rows/row-edits.ts";
import { metadataField } from "../rows/stored-objects.ts";

interface StoredHost {
  readonly record: HostRecord;
  readonly isRemoved: boolean;
  readonly secret: JsonObject;
  readonly node: JsonObject | undefined;
}

interface NamedNode {
  readonly name: string;
  readonly node: JsonObject;
}

export interface Access {
  /** By name. */
  readonly hosts: ReadonlyMap<string, StoredHost>;
  /** The hosts whose record cannot be read, as when its key is lost, each with the UID of its Node if it has one. */
  readonly unreadable: ReadonlyMap<string, string | undefined>;
  /** The keys of their Secrets. */
  readonly tokens: ReadonlySet<string>;
}

const secretPrefix = "/registry/secrets/kube-system/";
const hostPrefix = secretPrefix + hostRecordName("");
const tokenPrefix = secretPrefix + bootstrapSecretName("");
const nodePrefix = "/registry/minions/";
export const accessPrefixes = [hostPrefix, tokenPrefix, nodePrefix];

export function accessIn(rows: EditableRows): Access {
  const nodes = new Map(rows.objects(nodePrefix));
  const nodeKeys = new Set(rows.keys(nodePrefix));
  const hosts = new Map<string, StoredHost>();
  for (const [, secret] of rows.objects(hostPrefix)) {
    const record = decodeHostRecord(textAt(objectAt(secret, "data"), "host"));
    if (record === undefined) continue;
    const node = nodes.get(nodePrefix + record.name);
    // A Node that cannot be decoded has not been deleted.
    const nodeUid = nodeKeys.has(nodePrefix + record.name) ? (uidOf(node) ?? record.nodeUid ?? "") : undefined;
    hosts.set(record.name, { record, isRemoved: isHostRemoved(record, nodeUid), secret, node });
  }
  const unreadable = new Map<string, string | undefined>();
  for (const key of rows.keys(hostPrefix)) {
    const name = key.slice(hostPrefix.length);
    const node = nodes.get(nodePrefix + name);
    const isNodeKnown = node !== undefined || !nodeKeys.has(nodePrefix + name);
    if (!hosts.has(name) && isNodeKnown) unreadable.set(name, uidOf(node));
  }
  return { hosts, unreadable, tokens: new Set(rows.keys(tokenPrefix)) };
}

/** Of the servers that have joined. The first server has no record. */
export function serverAddresses(access: Access | undefined): string[] {
  const hosts = [...(access?.hosts.values() ?? [])];
  return hosts
    .filter(({ record, isRemoved }) => record.role === "server" && !isRemoved)
    .map(({ record }) => record.address);
}

/** @param present undefined if no state after the snapshot's is known */
export function keepAccess(present: Access | undefined, ledger: readonly LedgerEntry[]): RowEditor {
  const edit = (rows: EditableRows): string[] => {
    const past = accessIn(rows);
    const removed: string[] = [];
    const joined: NamedNode[] = [];
    for (const [name, host] of new Map([...past.hosts, ...(present?.hosts ?? [])])) {
      const before = past.hosts.get(name);
      if (host.isRemoved && before?.isRemoved === true && isSameRecord(host, before)) continue;
      const isRemoved = host.isRemoved || (host.record.role === "server" && isServerRemoved(name, ledger));
      const hasLeft = before?.isRemoved === false && (isRemoved || isAnotherHost(before.record, host.record));
      if (hasLeft) {
        rows.omit(nodePrefix + name);
        removed.push(name);
      }
      if (isRemoved) putRecord(rows, { ...host, record: revokedRecord(host.record) });
      else if (!isSameRecord(host, before)) putRecord(rows, host);
      // The record names the one Node that keeps an agent a member. A server registers another by itself.
      if (isRemoved || host.record.role === "server" || host.node === undefined) continue;
      if (hasLeft || uidOf(host.node) !== uidOf(before?.node)) joined.push({ name, node: host.node });
    }
    removed.push(...omitDeletedNodes(rows, present?.unreadable ?? new Map()));
    putNodes(rows, joined);
    for (const key of past.tokens) if (present?.tokens.has(key) === false) rows.omit(key);
    const names = joined.map(({ name }) => name);
    return [
      ...listed("These hosts have been removed or replaced since, and return only with a new join token", removed),
      ...listed("These agents have joined since, and stay members", names),
      ...(present === undefined && past.hosts.size > 0 ? [unknownPresent] : []),
    ];
  };
  return { prefixes: accessPrefixes, edit };
}

const unknownPresent =
  "No later state of the cluster is known. Agents that have joined since need a new join token; remove again those that were removed since.";

/** Where the present record cannot be read, the Node decides, as it does in the API server. @returns their names */
function omitDeletedNodes(rows: EditableRows, unreadable: Access["unreadable"]): string[] {
  const names: string[] = [];
  for (const [key, node] of unreadable.size === 0 ? [] : rows.objects(nodePrefix)) {
    const name = key.slice(nodePrefix.length);
    if (!unreadable.has(name) || unreadable.get(name) === uidOf(node) || rows.changes.has(key)) continue;
    rows.omit(key);
    names.push(name);
  }
  return names;
}

function listed(title: string, names: readonly string[]): string[] {
  return names.length === 0 ? [] : [`${title}: ${names.toSorted().join(", ")}.`];
}

/** A server that has rejoined a restored store has a record without a secret, and is the same host. */
function isAnotherHost(past: HostRecord, now: HostRecord): boolean {
  return now.secretHash !== past.secretHash && (now.secretHash !== "" || now.replaced === true);
}

/** A server that has joined again under its name has newer certificates. */
function isServerRemoved(name: string, ledger: readonly LedgerEntry[]): boolean {
  const own = ledger.filter(({ server }) => server?.name === name);
  return own.sort((left, right) => right.issuedAtMs - left.issuedAtMs)[0]?.isRemoved === true;
}

function isSameRecord({ record }: StoredHost, other: StoredHost | undefined): boolean {
  return JSON.stringify(record) === JSON.stringify(other?.record);
}

function putRecord(rows: EditableRows, { secret, record }: StoredHost): void {
  rows.putObject(hostPrefix + record.name, { ...secret, data: encodeHostRecord(record) });
}

/** A Node whose pod range belongs to another in the snapshot is written without one, and is allocated the next. */
function putNodes(rows: EditableRows, nodes: readonly NamedNode[]): void {
  const keys = new Set(nodes.map(({ name }) => nodePrefix + name));
  const staying = [...rows.objects(nodePrefix)].filter(([key]) => !keys.has(key) && !rows.changes.has(key));
  const taken = new Set(staying.flatMap(([, node]) => podRangesOf(node)));
  for (const { name, node } of nodes) {
    const { podCIDR: _range, podCIDRs: _ranges, ...withoutRanges } = objectAt(node, "spec") ?? {};
    const collides = podRangesOf(node).some((range) => taken.has(range));
    rows.putObject(nodePrefix + name, collides ? { ...node, spec: withoutRanges } : node);
  }
}

function podRangesOf(node: JsonObject): readonly unknown[] {
  return listAt(objectAt(node, "spec") ?? {}, "podCIDRs");
}

function uidOf(node: JsonObject | undefined): string | undefined {
  return node && metadataField(node, "uid");
}
