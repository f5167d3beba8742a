// Docker stops every container when it is restarted or upgraded, unless its setting `live-restore` is on. It has one
// configuration file and no drop-ins, so triarch adds the key there, and keeps a record by which it can take it out again.
import { dirname, join } from "node:path";
import { ignoreMissing } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { readCommand, runCommand } from "./command.ts";
import { dockerClient } from "./docker-engine.ts";
import { hostNames } from "./host-names.ts";

const key = "live-restore";
const recordName = "docker-live-restore.json";
const timeoutMs = 10_000;
const reloadPollMs = 100;
const reloadPollsMax = 50;

export interface EngineSettings {
  readonly isOn: boolean;
  readonly isInSwarm: boolean;
  readonly commandLine: readonly string[];
}

/** The engine that systemd runs. */
export interface SystemEngine {
  readonly configFile: string;
  /** Undefined while it does not run. */
  settings(): Promise<EngineSettings | undefined>;
  reload(): Promise<void>;
}

interface Edit {
  /** Absent if there was no file. */
  readonly before?: string | undefined;
  readonly after: string;
}

/**
 * Turns it on without a restart. A value that the operator has set stays.
 * @param dataDir the kubelet's, for the record
 * @returns why it stays off, with the remedy
 */
export async function keepLiveRestore(
  platform: Platform,
  dataDir: string,
  engine: SystemEngine = systemEngine(platform),
): Promise<string | undefined> {
  const { configFile } = engine;
  const before = await readIfPresent(platform, configFile);
  const config = parseConfig(before);
  if (config?.[key] === false) return `${configFile} sets "${key}" to false; remove that line`;
  const settings = await engine.settings();
  if (settings === undefined || (settings.isOn && config?.[key] === true)) return undefined;
  const obstacle = config === undefined ? `${configFile} is not a JSON object; correct it` : obstacleOf(settings);
  if (obstacle !== undefined) return settings.isOn ? undefined : obstacle;
  if (config?.[key] !== true) {
    const edit: Edit = { before, after: formatConfig({ ...config, [key]: true }) };
    await replaceFile(platform, join(dataDir, recordName), JSON.stringify(edit), 0o600);
    await replaceFile(platform, configFile, edit.after);
  }
  if (settings.isOn || (await reloadUntil(platform, engine, true))) return undefined;
  return `Docker has not applied ${configFile}; see \`journalctl -u docker\``;
}

/** Undoes `keepLiveRestore`, and keeps what others have written into the file since. */
export async function removeLiveRestore(
  platform: Platform,
  dataDir: string,
  engine: SystemEngine = systemEngine(platform),
): Promise<void> {
  const { configFile } = engine;
  const record = await readIfPresent(platform, join(dataDir, recordName));
  if (record === undefined) return;
  const { before, after } = JSON.parse(record) as Edit;
  const current = await readIfPresent(platform, configFile);
  const config = parseConfig(current);
  if (config !== undefined && key in config) {
    try {
      // A reload keeps the value of a key that is absent.
      await replaceFile(platform, configFile, formatConfig({ ...config, [key]: false }));
      if ((await engine.settings())?.isOn === true) await reloadUntil(platform, engine, false);
    } finally {
      const restored = current === after ? before : formatConfig({ ...config, [key]: undefined });
      if (restored === undefined) await platform.files.rm(configFile);
      else await replaceFile(platform, configFile, restored);
    }
  }
  await platform.files.rm(join(dataDir, recordName));
}

/** In the first two cases the key would keep Docker from starting. */
function obstacleOf({ isInSwarm, commandLine }: EngineSettings): string | undefined {
  const hasFlag = (name: string): boolean => commandLine.some((word) => word.split("=")[0] === name);
  if (isInSwarm) return "the engine is in a swarm, which excludes it; run `docker swarm leave`";
  if (hasFlag(`--${key}`)) return `dockerd runs with --${key}=false; remove that flag`;
  if (hasFlag("--config-file")) return `dockerd runs with --config-file; set "${key}" to true in that file`;
  return undefined;
}

async function reloadUntil(platform: Platform, engine: SystemEngine, isOn: boolean): Promise<boolean> {
  await engine.reload();
  for (let poll = 0; poll < reloadPollsMax; poll += 1) {
    if ((await engine.settings())?.isOn === isOn) return true;
    await platform.timers.sleep(reloadPollMs);
  }
  return false;
}

function systemEngine(platform: Platform): SystemEngine {
  const [unit, options] = ["docker.service", { timeoutMs, platform }];
  return {
    configFile: hostNames.dockerConfig,
    reload: async () => void (await runCommand("systemctl", ["reload", unit], options)),
    async settings() {
      // A request would start a stopped engine through its socket.
      const pid = Number(await readCommand("systemctl", ["show", "--property=MainPID", "--value", unit], options));
      if (!(pid > 0)) return undefined;
      const commandLine = (await platform.files.readFile(`/proc/${pid}/cmdline`, "utf8")).split("\0");
      const info = (await dockerClient({ timeoutMs }).info()) as {
        readonly LiveRestoreEnabled?: boolean;
        readonly Swarm?: { readonly LocalNodeState?: string };
      };
      const isInSwarm = !["", "inactive"].includes(info.Swarm?.LocalNodeState ?? "");
      return { isOn: info.LiveRestoreEnabled === true, isInSwarm, commandLine };
    },
  };
}

/** Docker accepts an empty file, and a byte order mark. @returns undefined unless it is an object */
function parseConfig(text = ""): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(text.trim() || "{}");
    return typeof value === "object" && value !== null && !Array.isArray(value) ? { ...value } : undefined;
  } catch {
    return undefined;
  }
}

function formatConfig(config: object): string {
  return `${JSON.stringify(config, undefined, 2)}\n`;
}

function readIfPresent({ files }: Platform, file: string): Promise<string | undefined> {
  return files.readFile(file, "utf8").catch(ignoreMissing);
}

/** Docker does not start with half a file. It may hold a proxy's password, so its mode stays, and so does a link to it. */
async function replaceFile({ files }: Platform, file: string, content: string, modeIfNew = 0o644): Promise<void> {
  const target = await files.realpath(file).catch(() => file);
  const mode = (await files.stat(target).catch(() => undefined))?.mode ?? modeIfNew;
  await files.mkdir(dirname(target), { recursive: true });
  await files.writeFile(`${target}.triarch`, content, { mode, flush: true });
  await files.chmod(`${target}.triarch`, mode & 0o777);
  await files.rename(`${target}.triarch`, target);
}
