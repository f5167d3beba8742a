// A difference between the servers, and the grouping of differences by cause.
import type { JsonObject } from "@triarch/apimachinery";

export const areas = ["resources", "fields", "defaults", "validation", "roles", "flow schemas", "columns"] as const;
export type Area = (typeof areas)[number];

export interface Difference {
  readonly area: Area;
  /** The kind that shows it, or the type that has the field. */
  readonly kind: string;
  /** What differs, with both values. Known differences match this text. */
  readonly detail: string;
  /** The detail without what varies between objects. Differences with the same cause are one piece of work. */
  readonly cause: string;
  /** The generated object that shows it. */
  readonly sent?: JsonObject;
}

export interface Group {
  readonly first: Difference;
  readonly kinds: Set<string>;
  count: number;
  /** The requests that show it, reduced. */
  reproduction?: readonly string[];
}

/** For a difference that occurs once. */
export function single(area: Area, kind: string, detail: string): Difference {
  return { area, kind, detail, cause: `${kind} ${detail}` };
}

/** Adds the difference to the group of its cause, and returns that group. */
export function addToGroups(groups: Map<string, Group>, difference: Difference): Group {
  const key = `${difference.area} ${difference.cause}`;
  const group = groups.get(key) ?? { first: difference, kinds: new Set<string>(), count: 0 };
  groups.set(key, group);
  group.kinds.add(difference.kind);
  group.count++;
  return group;
}
