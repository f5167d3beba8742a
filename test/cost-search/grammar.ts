// Inputs are trees over a grammar, so that a mutation keeps them well-formed and can change how often a part repeats.
//
// A production is text with these marks:
//   «sort»          a subtree of that sort
//   ⟦text¦between⟧  the text, as often as the node's count says; `between` separates the copies
//   §               the index of the innermost copy
// A production without ⟦…⟧ that has a subtree of its own sort is nested in itself as often as the count says.
import type { Rng } from "@triarch/base";

export type Grammar = Readonly<Record<string, readonly string[]>>;

export interface Tree {
  readonly sort: string;
  readonly production: string;
  readonly count: number;
  readonly children: readonly Tree[];
}

const hole = /«(\w+)»/g;
const repetition = /⟦([^¦]*)¦([^⟧]*)⟧/g;
/** Counts are drawn evenly from the powers of two up to these. */
const copiesLog = 13;
const nestingLog = 4;
const depthMax = 4;

function holesOf(production: string): readonly string[] {
  return Array.from(production.matchAll(hole), ([, sort = ""]) => sort);
}

function pick<T>(rng: Rng, choices: readonly T[]): T {
  const chosen = choices[rng.int(choices.length)];
  if (chosen === undefined) throw new Error("there is nothing to choose from");
  return chosen;
}

function isRepeatable({ sort, production }: Pick<Tree, "sort" | "production">): boolean {
  return production.includes("⟦") || holesOf(production).includes(sort);
}

function randomCount(rng: Rng, production: string): number {
  return Math.round(2 ** (rng.int(4 * (production.includes("⟦") ? copiesLog : nestingLog) + 1) / 4));
}

/** The deeper a node is, the likelier it is a leaf, and the less likely it repeats. */
export function generate(grammar: Grammar, sort: string, rng: Rng, depth = 0): Tree {
  const all = grammar[sort] ?? [];
  const leaves = all.filter((production) => holesOf(production).length === 0);
  const ending = leaves.length > 0 ? leaves : all.filter((production) => !holesOf(production).includes(sort));
  const isRecursive = all.some((production) => holesOf(production).includes(sort));
  const production = pick(rng, isRecursive && rng.int(depthMax) < depth ? ending : all);
  const repeats = isRepeatable({ sort, production }) && rng.int(isRecursive ? depth + 2 : 6) < 2;
  const children = holesOf(production).map((inner) => generate(grammar, inner, rng, depth + Number(isRecursive)));
  return { sort, production, count: repeats ? randomCount(rng, production) : 1, children };
}

function nodesOf(tree: Tree): readonly Tree[] {
  return [tree, ...tree.children.flatMap(nodesOf)];
}

function replaced(tree: Tree, old: Tree, next: Tree): Tree {
  return tree === old ? next : { ...tree, children: tree.children.map((child) => replaced(child, old, next)) };
}

/** Changes one node: its count, its subtree, or what surrounds it. `other` lends a subtree. */
export function mutate(grammar: Grammar, tree: Tree, other: Tree, rng: Rng): Tree {
  const nodes = nodesOf(tree);
  const repeatable = nodes.filter(isRepeatable);
  if (repeatable.length > 0 && rng.int(3) === 0) {
    const node = pick(rng, repeatable);
    const counts = [2 * node.count, Math.ceil(1.25 * node.count), Math.ceil(node.count / 2)];
    return replaced(tree, node, { ...node, count: pick(rng, [...counts, randomCount(rng, node.production)]) });
  }
  const node = pick(rng, nodes);
  const sameSort = (candidates: readonly Tree[]): readonly Tree[] =>
    candidates.filter(({ sort }) => sort === node.sort);
  const fresh = generate(grammar, node.sort, rng, rng.int(3));
  const inner = sameSort(fresh.children);
  const wrapped = inner.length === 0 ? fresh : replaced(fresh, pick(rng, inner), node);
  const borrowed = pick(rng, sameSort([fresh, ...nodesOf(other)]));
  return replaced(tree, node, pick(rng, [fresh, fresh, wrapped, borrowed, pick(rng, sameSort(nodesOf(node)))]));
}

class TooLong extends Error {
  override readonly name = "TooLong";
}

/** @returns undefined if the text would be longer than `lengthMax` */
export function render(tree: Tree, lengthMax: number): string | undefined {
  try {
    return textOf(tree, lengthMax).replaceAll("§", "0");
  } catch (error) {
    if (error instanceof TooLong) return undefined;
    throw error;
  }
}

function textOf({ sort, production, count, children }: Tree, lengthMax: number): string {
  const within = (length: number): void => {
    if (length > lengthMax) throw new TooLong();
  };
  const filled = (parts: readonly string[]): string => {
    let next = 0;
    const text = production.replaceAll(hole, () => parts[next++] ?? "");
    within(text.length);
    return text;
  };
  const parts = children.map((child) => textOf(child, lengthMax));
  if (production.includes("⟦")) {
    return filled(parts).replaceAll(repetition, (_, copy: string, between: string) => {
      within((copy.length + between.length + 2) * count);
      return Array.from({ length: count }, (_, index) => copy.replaceAll("§", String(index))).join(between);
    });
  }
  const nested = children.findIndex((child) => child.sort === sort);
  for (let level = 1; nested >= 0 && level < count; level++) parts[nested] = filled(parts);
  return filled(parts);
}

/** A short form for people, in which `N×` marks what repeats. */
export function describe({ production, count, children }: Tree): string {
  let next = 0;
  const marked = production.replaceAll(repetition, (_, copy: string) => (count > 1 ? `⟦${count}× ${copy}⟧` : copy));
  const text = marked.replaceAll(hole, () => {
    const child = children[next++];
    return child === undefined ? "" : describe(child);
  });
  return count > 1 && !production.includes("⟦") ? `⟦${count}× nested ${text}⟧` : text;
}
