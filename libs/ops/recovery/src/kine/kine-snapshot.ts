// Turns the SQLite database of k3s, which kine keeps, into an etcd snapshot.
import { createHash } from "node:crypto";
import { join } from "node:path";
import type { DatabaseSync } from "node:sqlite";
import { writeChunks, type WriteLimits } from "@triarch/backups";
import { planSnapshot } from "@triarch/bbolt";
import { isCode, messageOf, OperationError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { hasKineTable, hasObjects, kineBuckets } from "./kine-rows.ts";
import { copyDatabase, lastCommitFrame, logOf } from "./sqlite-files.ts";

export interface KineOptions extends WriteLimits {
  /** What the user called the file, for messages. */
  readonly location: string;
  readonly scratchDir: string;
  /** Uses a damaged log up to its last good commit. */
  readonly acceptsShortLog: boolean;
  readonly note: (text: string) => void;
}

/** @returns the snapshot's file, in `scratchDir`. @throws OperationError "damaged" */
export async function snapshotOfKine(platform: Platform, file: string, options: KineOptions): Promise<string> {
  const { location, scratchDir } = options;
  const [copy, output] = [join(scratchDir, "kine.db"), join(scratchDir, "kine-snapshot.db")];
  const hasLog = await copyDatabase(platform, file, copy);
  const committedFrames = hasLog ? await lastCommitFrame(platform, copy) : 0;
  const { DatabaseSync } = await import("node:sqlite");
  try {
    using database = new DatabaseSync(copy);
    database.exec("PRAGMA trusted_schema = OFF");
    const { log: readFrames } = database.prepare("PRAGMA wal_checkpoint(PASSIVE)").get() ?? {};
    if (committedFrames > Math.max(0, Number(readFrames)) && !options.acceptsShortLog) {
      throw new OperationError("damaged", `${logOf(location)} is torn: it has commits that cannot be read`, {
        remedy: "copy both files again while k3s is stopped, or lose those commits with --skip-hash-check",
      });
    }
    requireWhole(database, location);
    // A database without a log has -1 frames.
    if (!hasLog && Number(readFrames) >= 0)
      options.note(`warning: there is no ${logOf(location)}; if the original has one, its newest changes are missing`);
    const plan = await planSnapshot(kineBuckets(database));
    await writeChunks(output, plan.chunks(createHash("sha256")), { ...options, platform });
    return output;
  } catch (error) {
    throw isCode(error, "ERR_SQLITE_ERROR") && !isFullDisk(error) ? torn(location, messageOf(error)) : error;
  } finally {
    await platform.files.rm(copy, { force: true });
  }
}

function requireWhole(database: DatabaseSync, location: string): void {
  const [finding] = Object.values(database.prepare("PRAGMA integrity_check(1)").get() ?? {});
  if (finding !== "ok") throw torn(location, String(finding).replaceAll("\n", " "));
  if (hasKineTable(database) && hasObjects(database)) return;
  throw new OperationError("damaged", `${location} is a SQLite database, but has no cluster in kine's table`, {
    remedy: "pass k3s's server/db/state.db, with state.db-wal beside it; nothing was changed",
  });
}

function isFullDisk(error: unknown): boolean {
  const sqliteFull = 13;
  return (Object(error) as { readonly errcode?: unknown }).errcode === sqliteFull;
}

function torn(location: string, why: string): OperationError {
  return new OperationError("damaged", `${location} is not a whole SQLite database: ${why}`, {
    remedy: `stop k3s, and copy it again with ${logOf(location)}; nothing was changed`,
  });
}
