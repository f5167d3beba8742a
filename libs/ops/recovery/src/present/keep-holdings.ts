// A restore does not take a volume back to a node that it has left: its files are where they are now (ADR 33).
import {
  holdingOf,
  placementOf,
  withHolding,
  withoutPendingWork,
  withPlacement,
  type Holding,
  type PersistentVolume,
  type Placement,
} from "@triarch/apimachinery";
import type { EditableRows, RowEditor } from "../rows/row-edits.ts";

export const volumePrefix = "/registry/persistentvolumes/";

/** By the key of the PersistentVolume. */
export type Holdings = ReadonlyMap<string, { readonly holding: Holding; readonly placement: Placement }>;

export function holdingsIn(rows: EditableRows): Holdings {
  const entries = [...rows.objects(volumePrefix)].flatMap(([key, row]) => {
    const volume = row as PersistentVolume;
    const holding = holdingOf(volume);
    return holding === undefined ? [] : [[key, { holding, placement: placementOf(volume) }] as const];
  });
  return new Map(entries);
}

/** @param present undefined if no state after the snapshot's is known */
export function keepHoldings(present: Holdings | undefined): RowEditor {
  const edit = (rows: EditableRows): string[] => {
    for (const [key, row] of rows.editedObjects(volumePrefix)) {
      const [past, now] = [row as PersistentVolume, present?.get(key)];
      const volume = now === undefined ? past : withHolding(withPlacement(past, now.placement), now.holding);
      if (holdingOf(volume) !== undefined) rows.putObject(key, withoutPendingWork(volume));
    }
    return [];
  };
  return { prefixes: [volumePrefix], edit };
}
