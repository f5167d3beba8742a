// The values that the seeds have in each slot. They carry what OpenAPI does not say, such as the form of a CEL
// expression, and they move between kinds: a volume of a Pod's row can turn up in a CronJob.
import type { JsonValue } from "@triarch/apimachinery";
import { edited, shown, stringAt } from "../documents.ts";
import type { Seed } from "./seeds.ts";
import { filledSites, type Shapes, type Slot } from "./shapes.ts";

export interface Examples {
  valid(slot: Slot): readonly JsonValue[];
  /** Values that occur only in rejected writes. */
  suspect(slot: Slot): readonly JsonValue[];
}

const exampleCharactersMax = 1500;

export function collectExamples(shapes: Shapes, seeds: readonly Seed[]): Examples {
  const valid = new Map<string, Map<string, JsonValue>>();
  const suspect = new Map<string, Map<string, JsonValue>>();
  for (const { object, isValid, update } of seeds.toSorted((a, b) => Number(b.isValid) - Number(a.isValid))) {
    const root = shapes.rootOf(stringAt(object, "apiVersion"), stringAt(object, "kind"));
    const document = edited(object, update?.edits ?? []);
    for (const { slot, value = null } of filledSites(shapes, { slot: root, path: [], value: document })) {
      const [key, text] = [keyOf(slot), shown(value)];
      if (text.length > exampleCharactersMax || valid.get(key)?.has(text) === true) continue;
      const examples = isValid ? valid : suspect;
      examples.set(key, (examples.get(key) ?? new Map<string, JsonValue>()).set(text, value));
    }
  }
  return {
    valid: (slot) => [...(valid.get(keyOf(slot))?.values() ?? [])],
    suspect: (slot) => [...(suspect.get(keyOf(slot))?.values() ?? [])],
  };
}

/** Objects of one type are interchangeable. */
function keyOf({ id, shape }: Slot): string {
  return shape.kind === "object" ? shape.typeName : id;
}
