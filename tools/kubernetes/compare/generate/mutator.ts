// Chooses the edits that turn a valid object into the next one to send. It prefers the fields that it has changed least.
import type { JsonObject } from "@triarch/apimachinery";
import { type Edit, edited, isList, type Path, valueAt } from "../documents.ts";
import { misfits } from "./scalars.ts";
import { filledSites, itemSlot, type Site, sitesIn, type Slot } from "./shapes.ts";
import { chance, extremeValue, keyFor, pick, plausibleValue, type Source } from "./values.ts";

/** @param subresource `status` directs most edits to the status, and any other value away from it */
export type Mutator = (object: JsonObject, subresource: string) => readonly Edit[];

/** The number of sites that compete for one edit. */
const candidates = 4;
/** The server writes these, and the path of the request repeats the others. */
const fixedPaths = /^(apiVersion|kind|metadata\.(namespace|resourceVersion|uid)(\..*)?)$/;

export function createMutator(source: Source, root: Slot): Mutator {
  const { rng, shapes } = source;
  const editCounts = new Map<string, number>();
  const countOf = ({ slot }: Site): number => editCounts.get(slot.id) ?? 0;

  const chooseSite = (object: JsonObject, subresource: string): Site => {
    const parents = filledSites(shapes, { slot: root, path: [], value: object })
      .map((parent) => sitesIn(shapes, parent).filter(({ path }) => !fixedPaths.test(path.join("."))))
      .filter((sites) => sites.length > 0);
    const section = chance(rng, 88) ? (subresource === "status" ? "status" : "spec") : undefined;
    const preferred = parents
      .map((sites) => sites.filter((site) => section === undefined || sectionOf(site) === section))
      .filter((sites) => sites.length > 0);
    const drawn = Array.from({ length: candidates }, () => pick(rng, pick(rng, preferred[0] ? preferred : parents)));
    const site = drawn.reduce((best, next) => (countOf(next) < countOf(best) ? next : best));
    editCounts.set(site.slot.id, countOf(site) + 1);
    return site;
  };

  return (object, subresource) => {
    const isGentle = chance(rng, 50);
    const edits: Edit[] = [];
    for (let left = pick(rng, [1, 1, 2, 2, 3, 5]); left > 0; left--) {
      const site = chooseSite(edited(object, edits), subresource);
      // A server reports only the first value of a wrong type, and the two order an object's fields differently.
      if (!isGentle && left === 1 && chance(rng, 4)) edits.push({ path: site.path, value: pick(rng, misfits) });
      else edits.push(isGentle || chance(rng, 30) ? gentleEdit(source, site) : harshEdit(source, site));
    }
    // An example of a whole `metadata` may bring these along.
    const brought = ["managedFields", "resourceVersion"].map((field) => ["metadata", field]);
    const result = edited(object, edits);
    const isBrought = (path: Path): boolean => ![undefined, valueAt(object, path)].includes(valueAt(result, path));
    return [...edits, ...brought.filter(isBrought).map((path) => ({ path }))];
  };
}

/** Everything but the metadata and the status counts as the spec. */
function sectionOf({ path: [first] }: Site): string {
  return first === "metadata" || first === "status" ? first : "spec";
}

function gentleEdit(source: Source, { slot, path, value }: Site): Edit {
  const { rng } = source;
  const { shape } = slot;
  if (value !== undefined && !slot.required && chance(rng, 15)) return { path };
  if (value === undefined || (shape.kind !== "list" && shape.kind !== "map") || chance(rng, 40)) {
    return { path, value: plausibleValue(source, slot) };
  }
  const key = isList(value) ? value.length : keyFor(rng, shape.items);
  return { path: [...path, key], value: plausibleValue(source, itemSlot(slot, shape.items)) };
}

function harshEdit(source: Source, { slot, path, value }: Site): Edit {
  const { rng } = source;
  if (value !== undefined && chance(rng, 20)) return { path };
  if (isList(value) && value.length > 0 && chance(rng, 30)) return { path, value: [...value, pick(rng, value)] };

  if (slot.shape.kind === "object" && chance(rng, 3)) return { path: [...path, "noSuchField"], value: 1 };
  return { path, value: extremeValue(source, slot) };
}
