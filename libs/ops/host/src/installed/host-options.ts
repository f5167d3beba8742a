// The input of `server` and `agent`. Flags override the configuration file, which overrides stored settings.
import { dirname, resolve } from "node:path";
import { decodeText } from "@triarch/base";
import { ConfigFileError, readUserFile, readYamlFile } from "@triarch/config-file";
import { parseJoinToken, type JoinToken } from "@triarch/cluster-api";
import { defaultHostDataDir, parseSettings, settingsFromFlags } from "@triarch/host-files";
import { settingNames, settingsOf, settingTable, type HostRole, type Settings } from "@triarch/plans";
import { messageOf, OperationError, usageError } from "@triarch/reporting";
import type { Platform, WithPlatform } from "@triarch/platform";

/** Commander's options; the settings are further properties. */
export interface HostFlags {
  readonly config?: string;
  readonly dataDir?: string;
  readonly clusterInit?: boolean;
  readonly rejoin?: boolean;
  readonly join?: string;
  readonly token?: string;
  readonly tokenFile?: string;
  readonly logLevel?: string;
}

export interface HostOptions {
  readonly role: HostRole;
  readonly dataDir: string;
  readonly clusterInit: boolean;
  readonly rejoin: boolean;
  readonly joinUrl: string | undefined;
  /** Called only when a token is needed, so that its file may be deleted after the join. */
  readonly readToken: () => Promise<JoinToken | undefined>;
  /** A configuration file or the environment may still name the token of the first join, but a flag asks for a new one. */
  readonly hasTokenFlag?: boolean;
  readonly settings: Settings;
}

export type ConfigFile = Readonly<Record<string, unknown>>;

/** Every scalar becomes the text that a flag would have. Null is the empty text, which selects the default. */
export async function readConfigFile(file: string | undefined, { platform }: WithPlatform): Promise<ConfigFile> {
  if (file === undefined) return {};
  const document = await readYamlFile(file, { scalarsAsTyped: true, keepNulls: true, platform }).catch(
    (cause: unknown) => {
      if (!(cause instanceof ConfigFileError)) throw cause;
      throw new OperationError(cause.failure.code === "unreadable" ? "unreadable" : "usage", cause.message, { cause });
    },
  );
  if (document === undefined) return {};
  if (typeof document !== "object" || document === null || Array.isArray(document)) {
    throw usageError(`${file}: must be a map`, "write `flag-name: value` on each line");
  }
  const values = Object.entries(document).map(([key, given]) => {
    const value = flagValue(key, given);
    if (!isPathKey(key)) return [key, value] as const;
    const expand = (path: unknown): unknown => withHome(platform, dirname(file), path);
    return [key, Array.isArray(value) ? value.map(expand) : expand(value)] as const;
  });
  return Object.fromEntries(values);
}

function isPathKey(key: string): boolean {
  const name = settingNames.find((known) => known === key);
  if (name === undefined) return key === "data-dir" || key === "token-file";
  return ["file", "files", "directory"].includes(settingTable[name].type);
}

/** 0.6.0 made a folder named `~` beside the file, which may hold data. */
function withHome({ files, os }: Platform, folder: string, path: unknown): unknown {
  if (typeof path !== "string" || !path.startsWith("~/") || files.existsSync(resolve(folder, path))) return path;
  return resolve(os.homedir(), `.${path.slice(1)}`);
}

function flagValue(key: string, value: unknown): unknown {
  if (Array.isArray(value)) return value.map((item: unknown) => item ?? "");
  const name = settingNames.find((known) => known === key);
  const isSwitch = key === "cluster-init" || (name !== undefined && settingTable[name].type === "boolean");
  if (!isSwitch || typeof value !== "string") return value ?? "";
  // k3s reads YAML 1.1, which has more spellings.
  if (/^(true|yes|on)$/i.test(value)) return "true";
  return /^(false|no|off)$/i.test(value) ? "false" : value;
}

/** Whether the file configures a bare server, whose certificates and members the operator manages. */
export function isServerConfig(config: ConfigFile): boolean {
  return ["initialCluster", "clusterToken", "api", "peer", "dataDir"].some((key) => key in config);
}

/** @throws OperationError with exit code 2 that names the invalid flag or key */
export function hostOptions(
  role: HostRole,
  flags: HostFlags,
  config: ConfigFile,
  { platform }: WithPlatform,
): HostOptions {
  const source = { names: settingsOf(role), prefix: `${flags.config}: `, folder: dirname(flags.config ?? ".") };
  const startKeys = ["data-dir", "join", "token", "token-file", ...(role === "server" ? ["cluster-init"] : [])];
  const fromFile = parseSettings(
    Object.fromEntries(Object.entries(config).filter(([key]) => !startKeys.includes(key))),
    source,
  );
  const [dataDir, join, token, tokenFile, init = "false"] = startKeys.map((key) => {
    const value = config[key];
    if (value === undefined || value === "") return undefined;
    if (typeof value !== "string") throw usageError(`${source.prefix}${key} must be a single value`);
    return value;
  });
  if (init !== "true" && init !== "false") throw usageError(`${source.prefix}cluster-init must be true or false`);
  const rejoin = flags.rejoin === true;
  const clusterInit = flags.clusterInit ?? (init === "true" && !rejoin);
  const joinUrl = parseServerUrl(flags.join ?? join, "--join");
  if (clusterInit && (joinUrl !== undefined || rejoin))
    throw usageError("--cluster-init cannot be combined with --join or --rejoin");
  const path = (value: string | undefined): string | undefined => value && resolve(source.folder, value);
  const hasTokenFlag = (flags.token ?? flags.tokenFile) !== undefined;
  return {
    role,
    dataDir: flags.dataDir ?? path(dataDir) ?? defaultHostDataDir({ platform }),
    clusterInit,
    rejoin,
    joinUrl,
    readToken: () =>
      hasTokenFlag ? readToken(platform, flags.token, flags.tokenFile) : readToken(platform, token, path(tokenFile)),
    hasTokenFlag,
    settings: { ...fromFile, ...settingsFromFlags(flags, source.names) },
  };
}

async function readToken(
  platform: Platform,
  given: string | undefined,
  file: string | undefined,
): Promise<JoinToken | undefined> {
  const value =
    given ?? (file === undefined ? platform.process.env["TRIARCH_TOKEN"] : await readTokenFile(platform, file));
  if (value === undefined) return undefined;
  const token = parseJoinToken(value);
  if (token === undefined)
    throw usageError(
      "the token is invalid: it is not in the form triarch1:HASH:ID.SECRET",
      "copy the whole output of `triarch token create`",
    );
  return token;
}

/** Accepts `https://HOST:PORT`, `HOST:PORT` and `HOST`; the default port is 6443. */
export function parseServerUrl(value: string | undefined, flag: string): string | undefined {
  if (value === undefined) return undefined;
  const url = URL.parse(value.includes("://") ? value : `https://${value}`);
  if (url?.protocol !== "https:" || url.href !== `${url.origin}/`)
    throw usageError(`${flag} must be a URL such as https://192.0.2.10:6443, not ${JSON.stringify(value)}`);
  return `https://${url.hostname}:${url.port || (/:443\/?$/.test(value) ? 443 : 6443)}`;
}

async function readTokenFile(platform: Platform, file: string): Promise<string> {
  try {
    return decodeText(await readUserFile(file, { platform }));
  } catch (error) {
    const reason =
      error instanceof ConfigFileError ? messageOf(error.cause ?? error.failure.problems[0]) : messageOf(error);
    throw new OperationError("unreadable", `--token-file: cannot read ${file}: ${reason}`, { cause: error });
  }
}
