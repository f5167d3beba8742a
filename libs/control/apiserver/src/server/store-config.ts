// Reads the `store` section of a server's configuration: the space quota, compaction, hash checks, etcd auth tokens and
// scheduled snapshots. Every setting has a default.
import {
  parseAuthToken,
  parseAutoCompaction,
  parseDurationMs,
  type AutoCompactionPolicy,
  type TokenOptions,
} from "@triarch/etcd-server";
import type { ServerConfig } from "./config-schema.ts";
import type { ConfigSource } from "./config-source.ts";

/** This and `Installation` are for the member's extension, which the program supplies. The program also validates them. */
interface SnapshotSchedule {
  readonly intervalMs: number;
  readonly directory: string;
  readonly keepCount: number;
  readonly keepAgeMs?: number;
  readonly keyFile?: string;
  readonly recipients?: readonly string[];
  readonly compress?: boolean;
  readonly continuous?: boolean;
}

interface Installation {
  readonly clusterId: string;
  readonly isServer: boolean;
  readonly directory: string;
  readonly bundleFile: string;
}

export interface StoreTuning {
  readonly quotaBytes?: number;
  readonly ballastBytes?: number;
  readonly autoCompaction?: AutoCompactionPolicy;
  readonly hashCheckIntervalMs?: number;
  readonly snapshotSchedule?: SnapshotSchedule;
  readonly installation?: Installation;
  readonly authTokens?: TokenOptions;
}

type StoreSection = NonNullable<ServerConfig["store"]>;

const keepDefault = 24;

/** @throws UsageError */
export function readStoreTuning(source: ConfigSource, store: StoreSection | undefined): StoreTuning {
  if (store === undefined) return {};
  const { quotaBytes, ballastBytes, hashCheckInterval, snapshots, installation } = store;
  const autoCompaction = compactionOf(source, store);
  const authTokens = tokensOf(source, store);
  return {
    ...(quotaBytes !== undefined && { quotaBytes }),
    ...(ballastBytes !== undefined && { ballastBytes }),
    ...(autoCompaction && { autoCompaction }),
    ...(hashCheckInterval !== undefined && {
      hashCheckIntervalMs: durationMs(source, "hashCheckInterval", hashCheckInterval),
    }),
    ...(authTokens && { authTokens }),
    ...(snapshots && { snapshotSchedule: scheduleOf(source, snapshots) }),
    ...(installation && { installation: installationOf(source, installation) }),
  };
}

function compactionOf(source: ConfigSource, store: StoreSection): AutoCompactionPolicy | undefined {
  const { autoCompactionMode: mode, autoCompactionRetention: retention } = store;
  if (mode === undefined && retention === undefined) return undefined;
  return attempt(source, "autoCompactionRetention", () => parseAutoCompaction(mode ?? "periodic", retention ?? "0"));
}

function tokensOf(source: ConfigSource, { authToken, authTokenTtl }: StoreSection): TokenOptions | undefined {
  if (authToken === undefined && authTokenTtl === undefined) return undefined;
  const { platform } = source;
  const read = (path: string): string => platform.files.readFileSync(source.resolve(path), "utf8");
  const tokens = attempt(source, "authToken", () => parseAuthToken(authToken ?? "simple", read, { platform }));
  if (authTokenTtl === undefined) return tokens;
  if (tokens.kind !== "simple") return source.fail("store.authTokenTtl", "is for simple tokens: give jwt a ttl=");
  return { ...tokens, ttlMs: durationMs(source, "authTokenTtl", authTokenTtl) };
}

function scheduleOf(source: ConfigSource, given: NonNullable<StoreSection["snapshots"]>): SnapshotSchedule {
  const { keepAge, keyFile, recipient, compress, continuous } = given;
  return {
    intervalMs: durationMs(source, "snapshots.every", given.every),
    directory: source.resolve(given.directory),
    keepCount: given.keep ?? keepDefault,
    ...(keepAge !== undefined && { keepAgeMs: durationMs(source, "snapshots.keepAge", keepAge) }),
    ...(keyFile !== undefined && { keyFile: source.resolve(keyFile) }),
    ...(recipient !== undefined && { recipients: [recipient] }),
    ...(compress === true && { compress }),
    ...(continuous !== undefined && { continuous }),
  };
}

function installationOf(source: ConfigSource, given: NonNullable<StoreSection["installation"]>): Installation {
  const { clusterId, kind, directory, bundleFile } = given;
  return {
    clusterId,
    isServer: kind === "server",
    directory: source.resolve(directory),
    bundleFile: source.resolve(bundleFile),
  };
}

function durationMs(source: ConfigSource, key: string, text: string): number {
  return parseDurationMs(text) ?? source.fail(`store.${key}`, `"${text}" is not a duration such as 30s, 1h or 7d`);
}

function attempt<T>(source: ConfigSource, key: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (error instanceof RangeError) return source.fail(`store.${key}`, `is wrong: ${error.message}`);
    throw error;
  }
}
