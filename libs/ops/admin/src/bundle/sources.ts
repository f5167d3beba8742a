// The contents of a support bundle, as an allow list. Keys, kubeconfigs, the store, snapshots, volumes, audit logs and
// Kubernetes objects are never copied.
import { arch, release } from "node:os";
import { join } from "node:path";
import { parseEnv } from "node:util";
import { unitEnvironmentFile } from "@triarch/host";
import { hostPaths, inspectDataDirectory, secretsKeysName, topologyOf } from "@triarch/host-files";
import { settingList } from "@triarch/plans";
import { tryCommand } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { diagnoseHost } from "../doctor/diagnose.ts";
import { statusReader } from "../status/collect.ts";
import { secretsOfVariables } from "./redact.ts";

export interface Source {
  /** The path in the bundle. */
  readonly name: string;
  readonly read: () => Promise<string>;
}

/** Only the end of a longer log is kept. */
const logBytesMax = 4 * 2 ** 20;

const commands = {
  "os-release": "cat /etc/os-release",
  disks: "df -h --local",
  memory: "cat /proc/meminfo",
  addresses: "ip -details address",
  routes: "ip route show table all",
  iptables: "iptables-save",
  ip6tables: "ip6tables-save",
  units:
    "systemctl show --property=Id,ActiveState,SubState,StatusText,NRestarts,ExecStart triarch-server triarch-agent",
  journal: "journalctl --no-pager --lines=2000 --unit=triarch-server --unit=triarch-agent",
};

export async function sourcesOf(
  platform: Platform,
  dataDir: string,
  environmentFile = unitEnvironmentFile,
): Promise<readonly Source[]> {
  const { root, logs } = hostPaths(dataDir);
  const json = (name: string, read: () => Promise<unknown>): Source => ({
    name,
    read: async () => `${JSON.stringify(await read(), undefined, 2)}\n`,
  });
  const specs = (await platform.files.readdir(root).catch(() => [])).filter((name) =>
    ["host.json", "cluster.json"].includes(name),
  );
  const logFiles = (await platform.files.readdir(logs, { withFileTypes: true }).catch(() => []))
    .filter((entry) => entry.isFile() && /(?<!audit)\.log(\.1)?$/.test(entry.name))
    .map(({ name }) => name);
  return [
    json("machine.json", async () => ({
      version: platform.version,
      node: process.version,
      kernel: release(),
      architecture: arch(),
      processors: platform.os.cpus().length,
      memoryBytes: platform.os.totalmem(),
      loadAverage: platform.os.loadavg(),
      time: new Date(platform.clock.nowMs()).toISOString(),
      unitVariables: Object.keys(await readVariables(platform, environmentFile)),
    })),
    json("status.json", statusReader({ dataDir }, { platform })),
    json("doctor.json", () => diagnoseHost(dataDir, { role: undefined, settings: {} }, { platform })),
    ...specs.map((name) => ({ name, read: () => platform.files.readFile(join(root, name), "utf8") })),
    ...logFiles.map((name) => ({ name: `logs/${name}`, read: () => readEnd(platform, join(logs, name)) })),
    ...Object.entries(commands).map(([name, line]) => ({
      name: `system/${name}.txt`,
      read: () => outputOf(platform, line),
    })),
  ];
}

/** The secrets of this machine that have no recognisable form. */
export async function knownSecrets(
  platform: Platform,
  dataDir: string,
  environmentFile = unitEnvironmentFile,
): Promise<string[]> {
  const read = (file: string): Promise<string> => platform.files.readFile(file, "utf8").catch(() => "");
  const directory = await inspectDataDirectory(dataDir, { platform }).catch(() => undefined);
  const settings = directory !== undefined && "spec" in directory ? topologyOf(directory).settings : {};
  const encryption = await Promise.all(
    [...settingList(settings, "encryption-provider-config"), join(hostPaths(dataDir).pki, secretsKeysName)].map(read),
  );
  return [
    (await read(hostPaths(dataDir).secret)).trim(),
    ...encryption.flatMap((text) => [...text.matchAll(/secret"?\s*:\s*["']?([\w+/=]+)/g)].map(([, key = ""]) => key)),
    ...secretsOfVariables(platform.process.env),
    ...secretsOfVariables(await readVariables(platform, environmentFile)),
  ];
}

async function readVariables(platform: Platform, file: string): Promise<NodeJS.Dict<string>> {
  return parseEnv(await platform.files.readFile(file, "utf8").catch(() => ""));
}

/** Starts at a whole line, because part of a secret would not be recognised. */
async function readEnd(platform: Platform, path: string): Promise<string> {
  await using file = await platform.files.open(path);
  const { size } = await file.stat();
  const position = Math.max(0, size - logBytesMax);
  const { buffer, bytesRead } = await file.read({ buffer: Buffer.alloc(size - position), position });
  const text = buffer.toString("utf8", 0, bytesRead);
  return position === 0 ? text : text.replace(/^.*\n?/, "");
}

async function outputOf(platform: Platform, line: string): Promise<string> {
  const [program = "", ...args] = line.split(" ");
  const { stdout, stderr } = await tryCommand(program, args, { timeoutMs: 20_000, platform });
  return `$ ${line}\n${stdout}${stderr}`;
}
