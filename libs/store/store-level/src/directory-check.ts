import type { Platform } from "@triarch/platform";
import { LevelStoreError } from "./errors.ts";
import { findLogHole } from "./log-check.ts";

/** What LevelDB creates before it first writes CURRENT; none of these holds a row. */
const creationFiles = /^(LOCK|LOG|LOG\.old|MANIFEST-000001|000001\.dbtmp)$/;

/** @returns whether there is a database. @throws LevelStoreError "foreign" | "damaged" */
export async function checkDirectory(platform: Platform, directory: string): Promise<boolean> {
  const names = (await platform.files.readdir(directory)).filter((name) => !creationFiles.test(name));
  if (names.length === 0) return false;
  if (names.includes("CURRENT")) {
    const hole = await findLogHole(platform, directory);
    if (hole === undefined) return true;
    throw new LevelStoreError({ code: "damaged" }, directory, `${hole.name} is damaged at byte ${hole.offset}`);
  }
  if (names.some((name) => /^(MANIFEST-\d+|\d+\.(ldb|sst|log))$/.test(name))) {
    throw new LevelStoreError({ code: "damaged" }, directory, "the database's file CURRENT is missing");
  }
  throw new LevelStoreError({ code: "foreign" }, directory, `it holds other files (${names.slice(0, 3).join(", ")})`);
}
