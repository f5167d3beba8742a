// The backups, and three ways to read them. Each of those opens a snapshot, so they run one at a time.
import * as z from "zod";
import { listSnapshots, snapshotDifferences, type Difference } from "@triarch/admin";
import { exactJson, type JsonValue } from "@triarch/apimachinery";
import { serialQueue } from "@triarch/base";
import { pointOptionsOf, type Comparison, type Findings, type ObjectHistory } from "@triarch/console-model";
import { bytesText, hasFailed } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import {
  firstChangeToUndo,
  objectHistory,
  openObjects,
  restoreNamespace,
  type HistoryEntry,
  type ObjectOutcome,
} from "@triarch/recovery";
import { findBackups, fixPoint, type BackupSource } from "../cluster/backup-source.ts";
import { name, none, optionalName, text } from "../cluster/schemas.ts";
import type { TopicContext, TopicTable } from "./topic.ts";

const rowsMax = 500;
const fieldsMax = 20;
const valueLengthMax = 160;
const inTurn = serialQueue();

export const backupTopics: TopicTable<"backups" | "comparison" | "history" | "preview"> = {
  backups: {
    params: none,
    intervalMs: 3_000,
    open:
      (_params, { cluster: { connection }, settings }) =>
      async () => {
        const notes: string[] = [];
        const source = await findBackups(connection, settings.backups).catch((error: unknown) => {
          // The servers list their own files.
          if (!hasFailed(error, "unsupported")) throw error;
        });
        const where = source
          ? { ...source.options, kubeconfig: undefined, directory: source.location }
          : connection.target;
        const { location, windows, files } = await listSnapshots(
          where,
          { note: (note) => notes.push(note) },
          { platform: systemPlatform },
        );
        return {
          location,
          windows: windows
            .slice(0, rowsMax)
            .map(({ server = "", from, to }) => ({ server, fromMs: from.atMs, untilMs: to.atMs })),
          snapshots: files.slice(0, rowsMax).map(({ name, server = "", atMs, revision, sizeBytes }) => ({
            name,
            server,
            atMs,
            revision,
            size: bytesText(sizeBytes),
          })),
          notes,
        };
      },
  },
  comparison: {
    params: z.object({ from: text, to: text, namespace: optionalName }),
    open: ({ from, to, namespace }, context) =>
      reading(context, async ({ location, options }) => {
        const { signal } = context;
        await using before = await openObjects(
          location,
          { ...options, ...pointOptionsOf(from) },
          { signal, platform: systemPlatform },
        );
        await using after = await (to === "now"
          ? openObjects(undefined, options, { signal, platform: systemPlatform })
          : openObjects(location, { ...options, ...pointOptionsOf(to) }, { signal, platform: systemPlatform }));
        const differences = await snapshotDifferences({ before, after }, namespace === "" ? {} : { namespace });
        return { rows: differences.map(comparisonRow) };
      }),
  },
  history: {
    params: z.object({ resource: text.min(1), name: text.min(1), namespace: optionalName }),
    open: ({ resource: type, name, namespace }, context) =>
      reading(context, async ({ location, options }) => {
        const scoped = { ...options, namespace: namespace || undefined };
        const entries = await objectHistory(location, { type, name }, scoped, {
          signal: context.signal,
          platform: systemPlatform,
        });
        return { rows: historyRows(entries) };
      }),
  },
  preview: {
    params: z.object({ point: text, namespace: name }),
    open: ({ point: given, namespace }, context) =>
      reading(context, async (source) => {
        const point = await fixPoint(given, source);
        const rows: ObjectOutcome[] = [];
        const options = { ...source.options, ...pointOptionsOf(point), namespace, dryRun: true };
        await restoreNamespace(source.location, options, (outcome) => rows.push(outcome), {
          signal: context.signal,
          platform: systemPlatform,
        });
        return { rows, point };
      }),
  },
};

function reading<Result extends { readonly rows: readonly unknown[] }>(
  { cluster, settings, signal }: TopicContext,
  read: (source: BackupSource) => Promise<Result>,
): () => Promise<Result & Findings<Result["rows"][number]>> {
  return () =>
    inTurn(async () => {
      signal.throwIfAborted();
      const notes: string[] = [];
      const { location, options } = await findBackups(cluster.connection, settings.backups);
      const noting = { ...options, note: (note: string) => void notes.push(note) };
      const result = await read({ location, options: noting });
      return {
        ...result,
        rows: result.rows.slice(0, rowsMax),
        omitted: Math.max(0, result.rows.length - rowsMax),
        notes,
      };
    });
}

/** Returns the rows newest first. Each offers the point that `triarch snapshot history` would suggest for its change. */
export function historyRows(entries: readonly HistoryEntry[]): ObjectHistory["rows"] {
  return entries.toReversed().map((entry, index) => {
    const { time, fields, ...rest } = entry;
    // The search is linear, so it is skipped for the rows that `reading` omits.
    const undone = index < rowsMax ? firstChangeToUndo(entries, entry) : entry;
    return {
      ...rest,
      atMs: Date.parse(time),
      fields: fields.slice(0, fieldsMax),
      restoreRevision: undone.revision - 1,
    };
  });
}

/** `snapshotDifferences` has hidden the values of Secrets. */
function comparisonRow({ fields = [], ...difference }: Difference): Comparison["rows"][number] {
  const shown = (value: JsonValue | undefined): string => {
    const json = value === undefined ? "(absent)" : exactJson(value);
    return json.length > valueLengthMax ? `${json.slice(0, valueLengthMax)}…` : json;
  };
  return {
    ...difference,
    fields: fields
      .slice(0, fieldsMax)
      .map(({ path, before, after }) => ({ path, before: shown(before), after: shown(after) })),
  };
}
