// Merges lists of tolerations, dropping those that another toleration covers.
import { type JsonObject, numberAt, semanticEqual, textAt } from "@triarch/apimachinery";

/** Preserves order and keeps the first of equal tolerations. Cost: O(tolerations) */
export function mergeTolerations(tolerations: readonly JsonObject[]): readonly JsonObject[] {
  const [later, kept] = [new Widest(), new Widest()];
  const uncovered = tolerations.toReversed().filter((toleration) => {
    const isCovered = later.covering(toleration).some((other) => !semanticEqual(other, toleration));
    later.add(toleration);
    return !isCovered;
  });
  const seen = new Set<string>();
  return uncovered.reverse().filter((toleration) => {
    const text = tolerationText(toleration);
    if (seen.has(text) || kept.covering(toleration).length > 0) return false;
    seen.add(text);
    kept.add(toleration);
    return true;
  });
}

/** Equal for equal tolerations. */
export function tolerationText(toleration: JsonObject): string {
  return JSON.stringify([placeOf(toleration), textAt(toleration, "value"), String(secondsOf(toleration))]);
}

function placeOf(toleration: JsonObject): string {
  const operator = textAt(toleration, "operator");
  const value = operator === "Exists" ? "" : textAt(toleration, "value");
  return JSON.stringify([textAt(toleration, "key"), operator, value, textAt(toleration, "effect")]);
}

function secondsOf(toleration: JsonObject): number {
  return numberAt(toleration, "tolerationSeconds") ?? Infinity;
}

/** Of the tolerations that differ only in their duration, the two longest: one may equal the one that is looked up. */
class Widest {
  readonly #byPlace = new Map<string, readonly JsonObject[]>();

  add(toleration: JsonObject): void {
    const place = placeOf(toleration);
    const others = (this.#byPlace.get(place) ?? []).filter((other) => !semanticEqual(other, toleration));
    const longest = [...others, toleration].sort((left, right) => secondsOf(right) - secondsOf(left) || 0);
    this.#byPlace.set(place, longest.slice(0, 2));
  }

  covering(toleration: JsonObject): readonly JsonObject[] {
    if (this.#byPlace.size === 0) return [];
    const [key, value] = [textAt(toleration, "key"), textAt(toleration, "value")];
    return ["", textAt(toleration, "effect")]
      .flatMap((effect) => [
        { key: "", operator: "Exists", effect },
        ...["Exists", "Equal", ""].map((operator) => ({ key, operator, value, effect })),
      ])
      .flatMap((wide) => this.#byPlace.get(placeOf(wide)) ?? [])
      .filter((wide) => covers(wide, toleration));
  }
}

/** Whether `wide` tolerates every taint that `narrow` tolerates. */
export function covers(wide: JsonObject, narrow: JsonObject): boolean {
  if (semanticEqual(wide, narrow)) return true;
  const [key, operator, effect] = [textAt(wide, "key"), textAt(wide, "operator"), textAt(wide, "effect")];
  const everyKey = key === "" && operator === "Exists";
  if (key !== textAt(narrow, "key") && !everyKey) return false;
  if (effect !== "" && effect !== textAt(narrow, "effect")) return false;
  if (effect === "NoExecute" && !lastsAsLong(wide, narrow)) return false;
  if (operator === "Exists") return true;
  return (
    (operator === "Equal" || operator === "") &&
    textAt(narrow, "operator") === "Equal" &&
    textAt(wide, "value") === textAt(narrow, "value")
  );
}

function lastsAsLong(wide: JsonObject, narrow: JsonObject): boolean {
  const [limit, other] = [numberAt(wide, "tolerationSeconds"), numberAt(narrow, "tolerationSeconds")];
  return limit === undefined || (other !== undefined && other <= limit);
}
