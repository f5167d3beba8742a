// A snapshot that kube-apiserver wrote is that of a cluster which moves here, and gets the changes of @triarch/migration.
import { join } from "node:path";
import { isProtobuf } from "@triarch/api";
import type { JsonObject } from "@triarch/apimachinery";
import { utf8Text } from "@triarch/base";
import type { BboltReader } from "@triarch/bbolt";
import type { EncryptionConfiguration } from "@triarch/encryption";
import { KeyValue } from "@triarch/etcd-proto";
import { liveRows } from "@triarch/etcd-server";
import { type Settings, settingList, settingNames } from "@triarch/plans";
import {
  describeMove,
  Inventory,
  type MoveChange,
  type OperatorChoices,
  planMove,
  type SourceObject,
  sourceObject,
} from "@triarch/migration";
import { printable } from "@triarch/reporting";
import { resourceOfKey, RowDecoder } from "../rows/stored-objects.ts";
import { requireOldRestrictions } from "./old-restrictions.ts";

export interface Move {
  readonly changes: readonly MoveChange[];
  /** By key. Undefined omits the row. */
  readonly rows: ReadonlyMap<string, JsonObject | undefined>;
  /** They keep the old cluster's restrictions. */
  readonly settings: Settings;
  /** Lines about those, and about the rows that are no objects. */
  readonly notes: readonly string[];
}

/** Every server since 0.2.0 writes one of these at its first start. */
const ownKey = /^\/(triarch\/|registry\/clusterroles\/system:triarch:)/;
/** k3s keeps its private keys there, encrypted with its join token. */
const k3sKeysPrefix = "/bootstrap/";
/** They are most of a cluster's bytes, and the move changes only those of the old distribution. */
const bulkyKinds: readonly (string | undefined)[] = ["ConfigMap", "Secret", undefined];

/**
 * @returns undefined for a snapshot of triarch. Rows that cannot be decoded are left to the restore's review.
 * @throws OperationError "usage" if a restriction of the old cluster would be lost
 */
export async function planForeignMove(
  reader: BboltReader,
  encryption: EncryptionConfiguration | undefined,
  choices: OperatorChoices,
  { signal }: { readonly signal?: AbortSignal | undefined },
): Promise<Move | undefined> {
  if (!(await isForeign(reader))) return undefined;
  const decoder = new RowDecoder(encryption);
  const keys = new Map<SourceObject, string>();
  const rows = new Map<string, JsonObject | undefined>();
  for await (const { key, value } of liveRows(reader, () => true)) {
    signal?.throwIfAborted();
    if (key.startsWith(k3sKeysPrefix)) rows.set(key, undefined);
    const resource = resourceOfKey(key);
    const object = resource && resource.kind !== "Event" ? decoder.tryDecode(resource, key, value) : undefined;
    const source = typeof object === "object" ? sourceObject(object) : undefined;
    if (source === undefined) continue;
    const isConfiguration = source.kind === "ConfigMap" && source.namespace === "kube-system";
    if (!bulkyKinds.includes(resource?.kind) || isConfiguration || mayChange(source)) keys.set(source, key);
  }
  const inventory = new Inventory([...keys.keys()]);
  const settings = requireOldRestrictions(inventory, choices);
  const notes = [
    ...(rows.size === 0 ? [] : ["Removed k3s's encrypted copy of its private keys."]),
    ...settingNames
      .filter((name) => name in settings)
      .map((name) => `Set ${name} to ${settingList(settings, name).join()}, because the old cluster had this setting.`),
    ...choices.dropped.map((name) => `Dropped the restriction ${name}.`),
  ];
  const changes = inventory.sources.flatMap((source) => inventory.changeOf(source) ?? []);
  for (const change of changes)
    rows.set(keys.get(change.source) ?? "", change.action === "adapt" ? change.object : undefined);
  return { changes, rows, settings, notes };
}

/** In the data directory. The command's output names only the first objects of each change. */
export const moveReportFile = "moved-objects.txt";
const shownObjectsMax = 12;

/** The whole list, for `moveReportFile`. */
export function moveReport({ changes, notes }: Move): string {
  return `${[...describeMove(changes), ...notes].map(printable).join("\n")}\n`;
}

export function moveSummary({ changes, notes }: Move, root: string): string[] {
  const lines = [...describeMove(changes, shownObjectsMax), ...notes].map((line) => `  ${line}`);
  const heading = `The snapshot is of another distribution. ${join(root, moveReportFile)} has all of these changes:`;
  return lines.length === 0 ? [] : [heading, ...lines];
}

function mayChange(source: SourceObject): boolean {
  return planMove([source]).length > 0;
}

/** In a snapshot of triarch, the scan usually ends among the first rows. */
async function isForeign(reader: BboltReader): Promise<boolean> {
  let hasProtobuf = false;
  for await (const rows of reader.rows("key")) {
    for (const [, row] of rows) {
      const { key, value } = KeyValue.decode(row);
      const text = utf8Text(key);
      if (ownKey.test(text)) return false;
      hasProtobuf ||= text.startsWith("/registry/namespaces/") && isProtobuf(value);
    }
  }
  return hasProtobuf;
}
