// A store that has gone back in time no longer knows which machine runs which pod, so its holder records become unknown
// (ADR 23).
import { guardNamespace, holderLeasePrefix, timeText, type Lease, type Node } from "@triarch/apimachinery";
import { holderLease, holderRecordOf, recordsAfterRestore, type Holders } from "@triarch/failover";
import type { Platform } from "@triarch/platform";
import type { EditableRows, RowEditor } from "../rows/row-edits.ts";

const holderRecordPrefix = `/registry/leases/${guardNamespace}/${holderLeasePrefix}`;
const nodePrefix = "/registry/minions/";
export const holderPrefixes = [holderRecordPrefix, nodePrefix];

export function holdersIn(rows: EditableRows): Holders {
  return {
    nodes: [...rows.objects(nodePrefix)].map(([, node]) => node as Node),
    records: [...rows.objects(holderRecordPrefix)].flatMap(([, lease]) => holderRecordOf(lease as Lease) ?? []),
  };
}

export interface HolderFacts {
  /** Undefined if no state after the snapshot's is known. */
  readonly present: Holders | undefined;
  readonly hasLostMachines: boolean;
}

export function forgetHolders({ clock, random }: Pick<Platform, "clock" | "random">, facts: HolderFacts): RowEditor {
  const edit = (rows: EditableRows): string[] => {
    const records = recordsAfterRestore({ ...facts, past: holdersIn(rows) });
    for (const key of rows.keys(holderRecordPrefix)) rows.omit(key);
    for (const record of records) {
      const metadata = { uid: random.uuid(), creationTimestamp: timeText(clock.nowMs()) };
      rows.putObject(holderRecordPrefix + record.id, holderLease(record, { metadata }));
    }
    return [];
  };
  return { prefixes: holderPrefixes, edit };
}
