// The differences between the objects of two snapshots.
import { hash } from "node:crypto";
import type { JsonObject } from "@triarch/apimachinery";
import {
  belongsTo,
  diffObjects,
  namespaceOfKey,
  qualifiedName,
  type FieldChange,
  type KeyResource,
  type ObjectRow,
  type SnapshotObjects,
} from "@triarch/recovery";

export interface Difference {
  readonly change: "added" | "deleted" | "changed";
  readonly resource: string;
  readonly namespace: string;
  readonly name: string;
  /** Absent if a side is missing or unreadable. */
  readonly fields: readonly FieldChange[] | undefined;
}

/** @param options.all includes Events and Leases */
export async function snapshotDifferences(
  { before, after }: Record<"before" | "after", SnapshotObjects>,
  options: { readonly all?: boolean; readonly namespace?: string },
): Promise<readonly Difference[]> {
  const { all = false, namespace } = options;
  const select = (key: string, resource: KeyResource): boolean =>
    (all || (resource.kind !== "Event" && resource.kind !== "Lease")) &&
    (namespace === undefined || belongsTo(namespace, key, resource));
  return (await compare({ before, after }, select)).sort((left, right) =>
    differenceTitle(left) < differenceTitle(right) ? -1 : 1,
  );
}

/** Only objects whose stored bytes differ are decoded and held in memory. */
async function compare(
  { before, after }: Record<"before" | "after", SnapshotObjects>,
  select: (key: string, resource: KeyResource) => boolean,
): Promise<Difference[]> {
  const digests = new Map<string, string>();
  for await (const { key, value } of before.rows(select)) digests.set(key, hash("sha256", value));
  const differences: Difference[] = [];
  const rewritten = new Map<string, JsonObject | string>();
  for await (const row of after.rows(select)) {
    if (!digests.has(row.key)) differences.push(differenceOf("added", row));
    else if (digests.get(row.key) === hash("sha256", row.value)) digests.delete(row.key);
    else rewritten.set(row.key, row.decode());
  }
  for await (const row of before.rows((key) => digests.has(key))) {
    const [old, current] = [row.decode(), rewritten.get(row.key)];
    const fields = typeof old === "object" && typeof current === "object" ? diffObjects(old, current) : undefined;
    if (fields?.length !== 0)
      differences.push(differenceOf(current === undefined ? "deleted" : "changed", row, fields));
  }
  return differences;
}

function differenceOf(
  change: Difference["change"],
  { key, resource }: ObjectRow,
  fields?: readonly FieldChange[],
): Difference {
  return {
    change,
    resource: qualifiedName(resource),
    namespace: namespaceOfKey(key, resource),
    name: key.slice(key.lastIndexOf("/") + 1),
    fields,
  };
}

export function differenceTitle({ resource, namespace, name }: Difference): string {
  return `${resource} ${namespace && `${namespace}/`}${name}`;
}
