import { existsSync } from "node:fs";

export const localDataDir = ".triarch";
const systemDataDir = "/var/lib/triarch";

/** Where `server` and `agent` keep their data without --data-dir. */
export function defaultHostDataDir(): string {
  return process.env["TRIARCH_DATA_DIR"] || (process.getuid?.() === 0 ? systemDataDir : localDataDir);
}

/** The cluster that other commands use without --data-dir: a local one in the working directory, else this host's. */
export function defaultDataDir(): string {
  return (
    process.env["TRIARCH_DATA_DIR"] ||
    (!existsSync(localDataDir) && existsSync(systemDataDir) ? systemDataDir : localDataDir)
  );
}

/** What `doctor` checks without --data-dir: an existing cluster, else the disk that a new host would use. */
export function defaultDoctorDataDir(): string {
  const existing = defaultDataDir();
  return existsSync(existing) ? existing : defaultHostDataDir();
}
