// Makes a value for a slot: a plausible one that validation is likely to accept, or an extreme one.
import type { JsonValue } from "@triarch/apimachinery";
import type { Rng } from "@triarch/base";
import type { Examples } from "./examples.ts";
import { extremeScalars, plausibleKeys, plausibleScalars } from "./scalars.ts";
import { itemSlot, type Shape, type Shapes, type Slot } from "./shapes.ts";

export interface Source {
  readonly shapes: Shapes;
  readonly examples: Examples;
  readonly rng: Rng;
}

/** Below this depth an object gets only its required fields, so that recursive types end. */
const optionalDepthMax = 4;

export function chance(rng: Rng, percent: number): boolean {
  return rng.int(100) < percent;
}

export function pick<T>(rng: Rng, items: readonly T[]): T {
  const item = items[rng.int(items.length)];
  if (item === undefined) throw new RangeError("cannot pick from an empty list");
  return item;
}

export function plausibleValue(source: Source, slot: Slot, depth = 0): JsonValue {
  const { rng, shapes } = source;
  const { shape } = slot;
  if (shape.kind === "scalar" && shape.choices.length > 0) return pick(rng, shape.choices);
  const examples = source.examples.valid(slot);
  if (examples.length > 0 && chance(rng, shape.kind === "scalar" ? 80 : 45)) return pick(rng, examples);
  if (shape.kind === "scalar") return pick(rng, plausibleScalars(shape.scalar, slot.name));
  if (shape.kind === "object") {
    const fields = shapes.fieldsOf(shape.typeName);
    const percent = depth > optionalDepthMax ? 0 : Math.min(60, 180 / fields.length);
    const chosen = fields.filter(({ required }) => required || chance(rng, percent));
    return Object.fromEntries(chosen.map((field) => [field.name, plausibleValue(source, field, depth + 1)]));
  }
  const items = Array.from({ length: chance(rng, 75) ? 1 : 2 }, () =>
    plausibleValue(source, itemSlot(slot, shape.items), depth + 1),
  );
  return shape.kind === "list" ? items : Object.fromEntries(items.map((item) => [keyFor(rng, shape.items), item]));
}

export function extremeValue(source: Source, slot: Slot): JsonValue {
  const { rng } = source;
  const { shape } = slot;
  const examples = source.examples.suspect(slot);
  if (examples.length > 0 && chance(rng, 30)) return pick(rng, examples);
  if (shape.kind === "scalar") return pick(rng, extremeScalars(shape.scalar));
  if (shape.kind === "object") {
    const fields = source.shapes.fieldsOf(shape.typeName).filter(() => chance(rng, 30));
    return Object.fromEntries(fields.slice(0, 3).map((field) => [field.name, extremeValue(source, field)]));
  }
  if (chance(rng, 25)) return shape.kind === "list" ? [] : {};
  const items = itemSlot(slot, shape.items);
  const isExtreme = chance(rng, 60);
  const item = isExtreme ? extremeValue(source, items) : plausibleValue(source, items, optionalDepthMax);
  if (shape.kind === "list") return isExtreme ? [item] : Array.from({ length: pick(rng, [2, 2, 9, 33]) }, () => item);
  return { [isExtreme ? keyFor(rng, shape.items) : (pick(rng, extremeScalars("string")) as string)]: item };
}

export function keyFor(rng: Rng, values: Shape): string {
  return pick(rng, plausibleKeys(values.kind === "scalar" ? values.scalar : undefined));
}
