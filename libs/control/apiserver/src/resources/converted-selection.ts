// Field selectors on custom resources that a webhook converts. A field may exist only in the requested version, so storage
// cannot evaluate the selector: objects are converted first and filtered here.
import { type ResourceInfo, strategyFor } from "@triarch/api";
import {
  type EncodedObject,
  type FieldMatcher,
  type ListResult,
  selectableOutline,
  type WatchEvent,
} from "@triarch/api-storage";
import type { Platform } from "@triarch/platform";
import { pauseWhenDue } from "../request/pause.ts";
import { convertedOf, servedObject } from "./stored-version.ts";

/** @param shown the resource that `Conversions.prepare` returned for `item` */
function matches(selector: FieldMatcher, shown: ResourceInfo, item: EncodedObject): boolean {
  const [converted] = convertedOf(shown, item).values();
  const outline = selectableOutline(converted ?? item.json(), shown.custom?.indexedFields ?? []);
  // A converted object gets no defaults.
  const served = converted === undefined ? servedObject(shown, outline) : outline;
  return selector.matches(strategyFor(shown).fieldsForSelector(served));
}

/** Filters one page. It may end up shorter than its limit, or empty, and still have a continue token. */
export async function selectItems(
  platform: Platform,
  selector: FieldMatcher | undefined,
  shown: ResourceInfo,
  list: ListResult,
): Promise<ListResult> {
  if (selector === undefined) return list;
  const items: EncodedObject[] = [];
  const pause = pauseWhenDue(platform);
  for (const item of list.items) {
    if (matches(selector, shown, item)) items.push(item);
    await pause();
  }
  return { ...list, items, remainingItemCount: undefined };
}

/** The objects to convert before calling `selectEvent`. */
export function objectsOfEvent(selector: FieldMatcher | undefined, event: WatchEvent): (EncodedObject | undefined)[] {
  if (event.kind === "bookmark") return [];
  return selector === undefined ? [event.object] : [event.object, event.previous];
}

export interface SelectedEvent {
  readonly type: string;
  readonly object: EncodedObject;
  /** The event's, if it is not the object's. */
  readonly resourceVersion?: string;
}

/** An object that enters the selection is ADDED; one that leaves it is DELETED, in its last matching state. */
export function selectEvent(
  selector: FieldMatcher | undefined,
  shown: ResourceInfo,
  { type, object, previous }: Extract<WatchEvent, { kind: "object" }>,
): SelectedEvent | undefined {
  if (selector === undefined) return { type, object };
  const matchedBefore = previous !== undefined && matches(selector, shown, previous);
  if (matches(selector, shown, object)) return { type: type === "MODIFIED" && !matchedBefore ? "ADDED" : type, object };
  return matchedBefore ? { type: "DELETED", object: previous, resourceVersion: String(object.modRevision) } : undefined;
}
