// Shrinks a case that shows a difference, by removing whatever the difference does not need.
import type { JsonObject } from "@triarch/apimachinery";
import { childrenOf, edited, type Path, pathText, shown, valueAt } from "../documents.ts";
import type { Update } from "../generate/seeds.ts";
import type { Encoding } from "./encoding.ts";

export type Case = {
  readonly object: JsonObject;
  /** The updates of the stored object, of which the last one is compared. Without any, the create is compared. */
  readonly updates: readonly Update[];
  /** The encoding of the compared write. */
  readonly encoding: Encoding;
};

/** The parts without which a case is no longer a case. */
const essential =
  /^(encoding|updates|object(\.(apiVersion|kind|metadata(\.name)?))?|updates\.\d+\.(subresource|edits|edits\.\d+\.(path.*|value)))$/;

/**
 * Removes large parts before small ones.
 *
 * @param stillDiffers is called at most `attemptsMax` times
 */
export async function reduce(
  start: Case,
  stillDiffers: (candidate: Case) => Promise<boolean>,
  attemptsMax: number,
): Promise<Case> {
  let [best, attempts] = [start, 0];
  const attempt = async (candidate: Case): Promise<boolean> => {
    if (attempts++ >= attemptsMax || !(await stillDiffers(candidate))) return false;
    best = candidate;
    return true;
  };
  if (best.encoding !== "json") await attempt({ ...best, encoding: "json" });
  const parents: Path[] = [["updates"], ["object"]];
  for (const parent of parents) {
    const document = (): JsonObject => best as unknown as JsonObject;
    // Going backwards keeps the indexes that are still to be tried valid.
    for (const [key] of childrenOf(valueAt(document(), parent)).toReversed()) {
      const path = [...parent, key];
      const isCompared = path.length === 2 && key === best.updates.length - 1;
      if (!isCompared && !essential.test(path.join(".")))
        await attempt(edited(document(), [{ path }]) as unknown as Case);
    }
    const kept = childrenOf(valueAt(document(), parent));
    parents.push(...kept.filter(([, value]) => typeof value === "object").map(([key]) => [...parent, key]));
  }
  return best;
}

/** One line for each request. */
export function caseText({ object, updates, encoding }: Case): readonly string[] {
  const updateText = ({ subresource, edits }: Update): string => {
    const changes = edits.map(({ path, value }) => `${pathText(path)} = ${shown(value)}`);
    return `update${subresource === "" ? "" : ` /${subresource}`} ${changes.join(" ; ")}`;
  };
  const lines = [`create ${shown(object)}`, ...updates.map(updateText)];
  return encoding === "json" ? lines : [...lines, "(the last request as protobuf)"];
}
