// What the page says about the outcomes of a namespace restore, before it and after it. Pure.
import type { PreviewRow, RestorePreview, Tone } from "@triarch/console-model";
import { outcomeLine, type ObjectOutcome } from "@triarch/recovery";

type Action = ObjectOutcome["action"];

/** The preview and the result count the same objects, whether the restore or a controller creates them. */
const broughtBack: readonly Action[] = ["missing", "created", "generated", "updated"];
const worstFirst: readonly Tone[] = ["bad", "warning", "good", "neutral"];
const previewTexts: Partial<Record<Action, string>> = {
  missing: "will be created",
  failed: "will fail",
  remark: "note",
};

export function countBroughtBack(outcomes: readonly ObjectOutcome[]): number {
  return outcomes.filter(({ action }) => broughtBack.includes(action)).length;
}

export function previewOf(
  outcomes: readonly ObjectOutcome[],
): Pick<RestorePreview, "rows" | "missingCount" | "warningCount"> {
  const rows = outcomes.toSorted(byTone).map((outcome): PreviewRow => ({
    label: outcome.label,
    outcome: previewTexts[outcome.action] ?? outcome.action,
    tone: toneOf(outcome),
    notes: outcome.notes.map(({ text }) => text),
  }));
  const warned = rows.filter(({ tone }) => tone === "bad" || tone === "warning");
  return { rows, missingCount: countBroughtBack(outcomes), warningCount: warned.length };
}

/** The worst come last, because a job keeps its last notes. */
export function resultNotesOf(outcomes: readonly ObjectOutcome[]): readonly string[] {
  const noted = outcomes.filter(({ action, notes }) => action !== "skipped" && notes.length > 0);
  return noted.toSorted((left, right) => byTone(right, left)).map(outcomeLine);
}

function toneOf({ action, notes }: ObjectOutcome): Tone {
  if (notes.some(({ severity }) => severity === "failure")) return "bad";
  if (notes.some(({ severity }) => severity === "warning")) return "warning";
  return broughtBack.includes(action) ? "good" : "neutral";
}

function byTone(left: ObjectOutcome, right: ObjectOutcome): number {
  return worstFirst.indexOf(toneOf(left)) - worstFirst.indexOf(toneOf(right));
}
