// A set of field paths, stored as a tree. `members` holds the elements at which a path ends, and `children` holds the
// sets below an element. An element may be in both: `{metadata.labels, metadata.labels.app}`.
// I1. No child is empty, so two sets are equal exactly when their trees are. Every function that builds a set ensures
//     it.
// Sets are immutable once returned, so operations share subtrees.
import { elementText, fieldElement, type PathElement, sortedElements } from "./path-element.ts";

export interface PathSet {
  readonly members: ReadonlySet<PathElement>;
  readonly children: ReadonlyMap<PathElement, PathSet>;
}

export const emptyPathSet: PathSet = { members: new Set(), children: new Map() };

export function isEmptySet(set: PathSet): boolean {
  return set.members.size === 0 && set.children.size === 0;
}

/** Builds a set from paths of field names: `fieldPaths(["spec"], ["metadata", "labels"])`. */
export function fieldPaths(...paths: readonly (readonly string[])[]): PathSet {
  const builder = new PathSetBuilder();
  for (const path of paths) builder.insert(path.map(fieldElement));
  return builder.set;
}

/** Returns the subtree below `element`. */
export function below(set: PathSet, element: PathElement): PathSet {
  return set.children.get(element) ?? emptyPathSet;
}

export function hasPath(set: PathSet, path: readonly PathElement[]): boolean {
  let at = set;
  for (const element of path.slice(0, -1)) at = below(at, element);
  const last = path.at(-1);
  return last !== undefined && at.members.has(last);
}

export function union(left: PathSet, right: PathSet): PathSet {
  if (isEmptySet(left)) return right;
  if (isEmptySet(right)) return left;
  const children = new Map(left.children);
  for (const [element, child] of right.children) {
    const mine = children.get(element);
    children.set(element, mine === undefined ? child : union(mine, child));
  }
  return { members: new Set([...left.members, ...right.members]), children };
}

/** Cost: O(all sets). Calling `union` repeatedly would be quadratic. */
export function unionOfAll(sets: readonly PathSet[]): PathSet {
  if (sets.length <= 1) return sets[0] ?? emptyPathSet;
  const groups = Map.groupBy(
    sets.flatMap((set) => [...set.children]),
    ([element]) => element,
  );
  const children = new Map<PathElement, PathSet>();
  for (const [element, group] of groups) children.set(element, unionOfAll(group.map(([, child]) => child)));
  return { members: new Set(sets.flatMap((set) => [...set.members])), children };
}

/** Returns the paths of `left` that are not in `right`. Paths below a path of `right` are kept. */
export function difference(left: PathSet, right: PathSet): PathSet {
  if (isEmptySet(right) || isEmptySet(left)) return left;
  const children = new Map<PathElement, PathSet>();
  for (const [element, child] of left.children) {
    const kept = difference(child, below(right, element));
    if (!isEmptySet(kept)) children.set(element, kept);
  }
  return { members: without(left.members, right.members), children };
}

/** Like `difference`, but also removes the paths below a path of `right`. */
export function recursiveDifference(left: PathSet, right: PathSet): PathSet {
  if (isEmptySet(right) || isEmptySet(left)) return left;
  const children = new Map<PathElement, PathSet>();
  for (const [element, child] of left.children) {
    if (right.members.has(element)) continue;
    const kept = recursiveDifference(child, below(right, element));
    if (!isEmptySet(kept)) children.set(element, kept);
  }
  return { members: without(left.members, right.members), children };
}

export function intersection(left: PathSet, right: PathSet): PathSet {
  if (isEmptySet(left) || isEmptySet(right)) return emptyPathSet;
  const children = new Map<PathElement, PathSet>();
  for (const [element, child] of left.children) {
    const shared = intersection(child, below(right, element));
    if (!isEmptySet(shared)) children.set(element, shared);
  }
  return { members: new Set([...left.members].filter((element) => right.members.has(element))), children };
}

/** Visits each path in Kubernetes' order: members first, then children. The `path` array is reused. */
export function forEachPath(
  set: PathSet,
  visit: (path: readonly PathElement[]) => void,
  path: PathElement[] = [],
): void {
  for (const element of sortedElements(set.members)) {
    path.push(element);
    visit(path);
    path.pop();
  }
  for (const element of sortedElements(set.children.keys())) {
    path.push(element);
    forEachPath(below(set, element), visit, path);
    path.pop();
  }
}

/** `.spec.containers[name="web"].image` */
export function pathText(path: readonly PathElement[]): string {
  return path.map(elementText).join("");
}

function without(members: ReadonlySet<PathElement>, gone: ReadonlySet<PathElement>): ReadonlySet<PathElement> {
  if (members.size === 0 || gone.size === 0) return members;
  return new Set([...members].filter((element) => !gone.has(element)));
}

interface GrowingSet {
  readonly members: Set<PathElement>;
  readonly children: Map<PathElement, GrowingSet>;
}

/** Collects paths. Do not use `set` before the last insert. */
export class PathSetBuilder {
  readonly #root: GrowingSet = { members: new Set(), children: new Map() };
  /**
   * The parents of the previous path, and their sets. A walk inserts neighbouring paths, which then need no lookups.
   */
  readonly #lastPath: PathElement[] = [];
  readonly #lastSets: GrowingSet[] = [];

  /** Ignores the empty path, which denotes the object itself. */
  insert(path: readonly PathElement[]): void {
    if (path.length === 0) return;
    const last = path.length - 1;
    let shared = 0;
    while (shared < last && this.#lastPath[shared] === path[shared]) shared++;
    if (shared < last) this.#lastPath.length = this.#lastSets.length = shared;
    let at = this.#lastSets[shared - 1] ?? this.#root;
    for (let i = shared; i < last; i++) {
      const element = path[i] as PathElement;
      let child = at.children.get(element);
      if (child === undefined) {
        child = { members: new Set(), children: new Map() };
        at.children.set(element, child);
      }
      at = child;
      this.#lastPath.push(element);
      this.#lastSets.push(child);
    }
    at.members.add(path[path.length - 1] as PathElement);
  }

  get set(): PathSet {
    return this.#root;
  }
}
