import type { Platform, WithPlatform } from "@triarch/platform";

export const localDataDir = ".triarch";
const systemDataDir = "/var/lib/triarch";

/** Where `server` and `agent` keep their data without --data-dir. */
export function defaultHostDataDir({ platform }: WithPlatform): string {
  return platform.process.env["TRIARCH_DATA_DIR"] || (platform.process.getuid?.() === 0 ? systemDataDir : localDataDir);
}

/** The cluster that other commands use without --data-dir: a local one in the working directory, else this host's. */
export function defaultDataDir({ platform }: WithPlatform): string {
  return (
    platform.process.env["TRIARCH_DATA_DIR"] ||
    (!platform.files.existsSync(localDataDir) && platform.files.existsSync(systemDataDir)
      ? systemDataDir
      : localDataDir)
  );
}

/** What `doctor` checks without --data-dir: an existing cluster, else the disk that a new host would use. */
export function defaultDoctorDataDir({ platform }: WithPlatform): string {
  const existing = defaultDataDir({ platform });
  return platform.files.existsSync(existing) ? existing : (unitDataDir(platform) ?? defaultHostDataDir({ platform }));
}

/** That of an installed unit, unless the environment names one or the unit has quoted it. */
function unitDataDir({ files, process }: Platform): string | undefined {
  const unit = ["server", "agent"]
    .map((role) => `/etc/systemd/system/triarch-${role}.service`)
    .find((file) => files.existsSync(file));
  if (unit === undefined || process.env["TRIARCH_DATA_DIR"]) return undefined;
  try {
    return /^ExecStart=.* --data-dir (\/\S+)/m.exec(files.readFileSync(unit, "utf8"))?.[1];
  } catch {
    // Every command computes this default, also for a user who may not read the unit.
    return undefined;
  }
}
