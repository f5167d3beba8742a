// Reads the `store` section of a master's configuration: the space quota, compaction, hash checks, etcd auth tokens and
// scheduled snapshots. Every setting has a default.
import { checkSchedule, type Installation, type SnapshotSchedule } from "@triarch/archive";
import {
  parseAuthToken,
  parseAutoCompaction,
  parseDurationMs,
  type AutoCompactionPolicy,
  type TokenOptions,
} from "@triarch/etcd-server";
import type { Platform } from "@triarch/platform";
import { UsageError } from "../usage-error.ts";

export interface StoreTuning {
  readonly quotaBytes?: number;
  readonly autoCompaction?: AutoCompactionPolicy;
  readonly hashCheckIntervalMs?: number;
  readonly snapshotSchedule?: SnapshotSchedule;
  readonly installation?: Installation;
  readonly authTokens?: TokenOptions;
}

type Section = Readonly<Record<string, unknown>>;

const knownKeys = [
  "quotaBytes",
  "autoCompactionMode",
  "autoCompactionRetention",
  "hashCheckInterval",
  "authToken",
  "authTokenTtl",
  "snapshots",
  "installation",
] as const;
const knownSnapshotKeys = [
  "every",
  "directory",
  "keep",
  "keepAge",
  "keyFile",
  "recipient",
  "compress",
  "continuous",
] as const;
const knownInstallationKeys = ["clusterId", "kind", "directory", "bundleFile"] as const;
const keepDefault = 24;

/**
 * @param file the configuration file, for error messages
 * @param at resolves a path against the file's directory
 * @throws UsageError
 */
export function readStoreTuning(
  platform: Platform,
  value: unknown,
  file: string,
  at: (path: string) => string,
): StoreTuning {
  if (value === undefined) return {};
  const fail = (path: string, why: string): never => {
    throw new UsageError(`${file}: store${path === "" ? "" : `.${path}`} ${why}`);
  };
  const section = (given: unknown, path: string, known: readonly string[]): Section => {
    if (typeof given !== "object" || given === null || Array.isArray(given)) return fail(path, "must be a map");
    const unknownKey = Object.keys(given).find((key) => !known.includes(key));
    if (unknownKey !== undefined) return fail(path, `has "${unknownKey}"; known are ${known.join(", ")}`);
    return given as Section;
  };
  const text = (given: Section, path: string): string | undefined => {
    const found = given[path.slice(path.lastIndexOf(".") + 1)];
    if (found === undefined) return undefined;
    return typeof found === "string" || typeof found === "number" ? String(found) : fail(path, "must be a string");
  };
  const count = (given: Section, path: string): number | undefined => {
    const found = given[path.slice(path.lastIndexOf(".") + 1)];
    if (found === undefined) return undefined;
    return typeof found === "number" && Number.isSafeInteger(found) && found > 0
      ? found
      : fail(path, "must be a whole number above 0");
  };
  const durationMs = (given: Section, path: string): number | undefined => {
    const found = text(given, path);
    if (found === undefined) return undefined;
    return parseDurationMs(found) ?? fail(path, `"${found}" is not a duration such as 30s, 1h or 7d`);
  };

  const store = section(value, "", knownKeys);
  const quotaBytes = count(store, "quotaBytes");
  const mode = text(store, "autoCompactionMode");
  const retention = text(store, "autoCompactionRetention");
  const hashCheckIntervalMs = durationMs(store, "hashCheckInterval");
  const autoCompaction =
    mode === undefined && retention === undefined
      ? undefined
      : attempt(
          () => parseAutoCompaction(mode ?? "periodic", retention ?? "0"),
          (why) => fail("autoCompactionRetention", why),
        );
  const authTokens = tokensOf(text(store, "authToken"), durationMs(store, "authTokenTtl"));
  const snapshots =
    store["snapshots"] === undefined ? undefined : section(store["snapshots"], "snapshots", knownSnapshotKeys);
  return {
    ...(quotaBytes === undefined ? {} : { quotaBytes }),
    ...(autoCompaction === undefined ? {} : { autoCompaction }),
    ...(hashCheckIntervalMs === undefined ? {} : { hashCheckIntervalMs }),
    ...(authTokens === undefined ? {} : { authTokens }),
    ...(snapshots === undefined ? {} : { snapshotSchedule: scheduleOf(snapshots) }),
    ...(store["installation"] === undefined ? {} : { installation: installationOf(store["installation"]) }),
  };

  function installationOf(value: unknown): Installation {
    const given = section(value, "installation", knownInstallationKeys);
    const required = (key: string): string =>
      text(given, `installation.${key}`) ?? fail(`installation.${key}`, "is missing");
    const clusterId = required("clusterId");
    if (!/^[\da-f]{6}$/.test(clusterId)) fail("installation.clusterId", "must be six hexadecimal digits");
    const isServer = required("kind") === "server";
    return { clusterId, isServer, directory: at(required("directory")), bundleFile: at(required("bundleFile")) };
  }

  function tokensOf(given: string | undefined, ttlMs: number | undefined): TokenOptions | undefined {
    if (given === undefined && ttlMs === undefined) return undefined;
    const tokens = attempt(
      () => parseAuthToken(given ?? "simple", (path) => platform.files.readFileSync(at(path), "utf8"), { platform }),
      (why) => fail("authToken", why),
    );
    if (ttlMs === undefined) return tokens;
    return tokens.kind === "simple"
      ? { ...tokens, ttlMs }
      : fail("authTokenTtl", "is for simple tokens: give jwt a ttl=");
  }

  function scheduleOf(given: Section): SnapshotSchedule {
    const keepAgeMs = durationMs(given, "snapshots.keepAge");
    const keyFile = text(given, "snapshots.keyFile");
    const recipient = text(given, "snapshots.recipient");
    const { compress = false, continuous } = given;
    if (continuous !== undefined && typeof continuous !== "boolean")
      return fail("snapshots.continuous", "must be true or false");
    if (typeof compress !== "boolean") return fail("snapshots.compress", "must be true or false");
    const schedule = {
      intervalMs: durationMs(given, "snapshots.every") ?? fail("snapshots.every", "is missing"),
      directory: at(text(given, "snapshots.directory") ?? fail("snapshots.directory", "is missing")),
      keepCount: count(given, "snapshots.keep") ?? keepDefault,
      ...(keepAgeMs === undefined ? {} : { keepAgeMs }),
      ...(keyFile === undefined ? {} : { keyFile: at(keyFile) }),
      ...(recipient === undefined ? {} : { recipients: [recipient] }),
      ...(compress ? { compress } : {}),
      ...(continuous === undefined ? {} : { continuous }),
    };
    return attempt(
      () => checkSchedule(schedule),
      (why) => fail("snapshots", why),
    );
  }
}

function attempt<T>(run: () => T, onWrong: (why: string) => never): T {
  try {
    return run();
  } catch (error) {
    if (error instanceof RangeError) return onWrong(`is wrong: ${error.message}`);
    throw error;
  }
}
