// The backups, and three ways to read them. Each of those opens a snapshot, so they run one at a time.
import * as z from "zod";
import { listSnapshots, snapshotDifferences, type Difference } from "@triarch/admin";
import { exactJson, type JsonValue } from "@triarch/apimachinery";
import { serialQueue } from "@triarch/base";
import type { DifferenceRow, Findings, FixedPoint, ObjectHistory } from "@triarch/console-model";
import { bytesText, hasFailed, OperationError } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import {
  firstChangeToUndo,
  objectHistory,
  openObjects,
  restoreNamespace,
  type HistoryEntry,
  type ObjectOutcome,
  type SnapshotObjects,
} from "@triarch/recovery";
import { rethrowForPage } from "../cluster/backup-failure.ts";
import { findBackups, type BackupSource } from "../cluster/backup-source.ts";
import { fixPoint, pointOptionsOf } from "../cluster/points.ts";
import { previewOf } from "../cluster/restore-outcomes.ts";
import { name, none, optionalName, point, text } from "../cluster/schemas.ts";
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
      (_params, { cluster: { connection }, settings, saved }) =>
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
          saved: await saved.list(),
          notes,
        };
      },
  },
  comparison: {
    params: z.object({ from: point, to: z.union([z.literal("now"), point]), namespace: optionalName }),
    open: ({ namespace, ...given }, context) =>
      reading(context, async (source) => {
        const from = await fixPoint(given.from, source);
        const to = given.to === "now" ? given.to : await fixPoint(given.to, source);
        const access = { signal: context.signal, platform: systemPlatform };
        const open = (side: FixedPoint | "now"): Promise<SnapshotObjects> =>
          side === "now"
            ? openObjects(undefined, source.options, access)
            : openObjects(source.location, { ...source.options, ...pointOptionsOf(side) }, access);
        await using before = await open(from);
        await using after = await open(to);
        const differences = await snapshotDifferences({ before, after }, namespace === "" ? {} : { namespace });
        if (namespace !== "" && differences.length === 0) await requireNamespace(after, namespace);
        return { rows: differences.map(comparisonRow), from, to };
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
    params: z.object({ point, namespace: name }),
    open: ({ point: given, namespace }, context) =>
      reading(context, async (source) => {
        const point = await fixPoint(given, source);
        const outcomes: ObjectOutcome[] = [];
        const options = { ...source.options, ...pointOptionsOf(point), namespace, dryRun: true };
        await restoreNamespace(source.location, options, (outcome) => outcomes.push(outcome), {
          signal: context.signal,
          platform: systemPlatform,
        });
        return { ...previewOf(outcomes), point };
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
      const result = await read({ location, options: noting }).catch(rethrowForPage);
      return {
        ...result,
        rows: result.rows.slice(0, rowsMax),
        omitted: Math.max(0, result.rows.length - rowsMax),
        notes,
      };
    });
}

/** A mistyped namespace has no differences either. */
async function requireNamespace(objects: SnapshotObjects, namespace: string): Promise<void> {
  const rows = await Array.fromAsync(objects.rows((key) => key === `/registry/namespaces/${namespace}`));
  if (rows.length === 0)
    throw new OperationError("notFound", `neither point has the namespace ${namespace}`, { remedy: "check its name" });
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
function comparisonRow({ fields = [], ...difference }: Difference): DifferenceRow {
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
