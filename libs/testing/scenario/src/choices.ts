// A table of the values that each parameter may have. The generator picks from it, and a scenario file is checked against it.
import { assertDefined, type Rng } from "@triarch/base";

export type Choices = Readonly<Record<string, readonly (string | number | boolean)[]>>;
export type Chosen<Table extends Choices = Choices> = { readonly [Name in keyof Table]: Table[Name][number] };

export function pick<T>(rng: Rng, values: readonly T[]): T {
  return assertDefined(values[rng.int(values.length)], "there is a choice");
}

export function choose<Table extends Choices>(rng: Rng, table: Table): Chosen<Table> {
  return Object.fromEntries(Object.entries(table).map(([name, values]) => [name, pick(rng, values)])) as Chosen<Table>;
}

/** @param words such as `host=leader`. An omitted parameter has its first value. @throws Error with the valid values */
export function parseChosen<Table extends Choices>(words: readonly string[], table: Table): Chosen<Table> {
  const chosen = new Map(Object.entries(table).map(([name, values]) => [name, values[0]]));
  for (const word of words) {
    const [name = ""] = word.split("=");
    if (!chosen.has(name)) throw new Error(`"${name}" is no parameter here; use ${Object.keys(table).join(", ")}`);
    const value = table[name]?.find((candidate) => `${name}=${candidate}` === word);
    if (value === undefined) throw new Error(`"${word}" is invalid; use ${[...new Set(table[name])].join(", ")}`);
    chosen.set(name, value);
  }
  return Object.fromEntries(chosen) as Chosen<Table>;
}

export function formatChosen(chosen: Chosen): string[] {
  return Object.entries(chosen).map(([name, value]) => `${name}=${value}`);
}
