// `triarch snapshot history`.
import { OperationError, printableJson, renderTable } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import {
  firstChangeToUndo,
  objectHistory,
  startsDeletion,
  type HistoryEntry,
  type HistoryOptions,
} from "@triarch/recovery";
import { withNotes } from "../output/progress.ts";

const shownFieldsMax = 4;
const deletionNote =
  "Kubernetes stores no author of a deletion. The audit log has it, if the setting audit-policy-file is set.";

export async function snapshotHistoryCommand(
  platform: Platform,
  source: string,
  type: string,
  name: string,
  options: HistoryOptions & { readonly output?: "json" },
  signal?: AbortSignal,
): Promise<number> {
  const entries = await objectHistory(source, { type, name }, withNotes(platform, options), { signal, platform });
  if (entries.length === 0) {
    throw new OperationError("notFound", `${source} records no change of ${type} "${name}"`, {
      remedy: "check the name, the namespace and --since",
    });
  }
  platform.console.log(options.output === "json" ? printableJson(entries) : renderHistory(entries));
  return 0;
}

function renderHistory(entries: readonly HistoryEntry[]): string {
  const rows = entries.map(({ time, isExact, revision, change, namespace, manager, fields }) => {
    const more = fields.length > shownFieldsMax ? [`and ${fields.length - shownFieldsMax} more`] : [];
    const shown = [...fields.slice(0, shownFieldsMax), ...more].join(", ");
    return [isExact ? time : `by ${time}`, String(revision), change, namespace || "-", manager || "unknown", shown];
  });
  const table = renderTable(["TIME", "REVISION", "CHANGE", "NAMESPACE", "MANAGER", "FIELDS"], rows);
  const hasDeletion = entries.some((entry) => entry.change === "deleted" || startsDeletion(entry));
  const notes = [...(hasDeletion ? [deletionNote] : []), restoreHint(entries) ?? []].flat();
  return notes.length === 0 ? table : `${table}\n\n${notes.join("\n")}`;
}

/** Names the revision that undoes the last change. */
export function restoreHint(entries: readonly HistoryEntry[]): string | undefined {
  const last = entries.findLast(({ isExact }) => isExact);
  if (last === undefined) return undefined;
  const first = firstChangeToUndo(entries, last);
  const event = startsDeletion(first) ? "the deletion began" : "the last change";
  return `The state before ${event} is --to-revision ${first.revision - 1}.`;
}
