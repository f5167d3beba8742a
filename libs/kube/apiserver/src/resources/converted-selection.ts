// Field selectors on custom resources that a webhook converts. A field may exist only in the requested version, so storage
// cannot evaluate the selector: objects are converted first and filtered here.
import { type ResourceInfo, strategyFor } from "@triarch/api";
import { type JsonObject, objectAt } from "@triarch/apimachinery";
import type { EncodedObject, FieldMatcher, ListResult, WatchEvent } from "@triarch/api-storage/internal";
import type { Platform } from "@triarch/platform";
import { pauseWhenDue } from "../request/pause.ts";
import { servedObject } from "./stored-version.ts";

/** @param shown the resource that `Conversions.prepare` returned for `item` */
function matches(selector: FieldMatcher, shown: ResourceInfo, item: EncodedObject): boolean {
  return selector.matches(strategyFor(shown).fieldsForSelector(servedObject(shown, item.object())));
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

/** A watch event in the requested version. */
export interface SelectedEvent {
  readonly type: string;
  readonly object: JsonObject;
}

/** An object that enters the selection is ADDED; one that leaves it is DELETED, in its last matching state. */
export function selectEvent(
  selector: FieldMatcher | undefined,
  shown: ResourceInfo,
  { type, object, previous }: Extract<WatchEvent, { kind: "object" }>,
): SelectedEvent | undefined {
  if (selector === undefined) return { type, object: servedObject(shown, object.object()) };
  const matchedBefore = previous !== undefined && matches(selector, shown, previous);
  if (matches(selector, shown, object)) {
    return {
      type: type === "MODIFIED" && !matchedBefore ? "ADDED" : type,
      object: servedObject(shown, object.object()),
    };
  }
  if (!matchedBefore) return undefined;
  const last = servedObject(shown, previous.object());
  const metadata = { ...objectAt(last, "metadata"), resourceVersion: String(object.modRevision) };
  return { type: "DELETED", object: { ...last, metadata } };
}
