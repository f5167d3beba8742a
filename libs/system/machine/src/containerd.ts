// Finds the machine's CRI runtime, imports images into it, and runs private instances of containerd.
// A runtime attaches pods to the network namespace that it runs in, so each worker of a local cluster needs its own.
import { spawn } from "node:child_process";
import { closeSync, existsSync, openSync } from "node:fs";
import { chmod, mkdir, open, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { systemPlatform } from "@triarch/platform";
import { commandPath, runCommand } from "./command.ts";
import { localImage, localPauseImage, pauseSettings, withBusyboxArchive } from "./local-image.ts";
import { removeMountedTree } from "./mounts.ts";
import { findCniPluginDir } from "./system-files.ts";

const systemSockets = ["/run/containerd/containerd.sock", "/run/crio/crio.sock"] as const;
const importTimeoutMs = 1_800_000;
const pollMs = 50;
/** Bounds the wait for a start or a stop to 30 s. */
const pollsMax = 600;
const capSysResource = 24n;

/** The endpoint of containerd or CRI-O, whichever has its socket; containerd's if neither has. */
export function systemCriEndpoint(): string {
  return `unix://${systemSockets.find((socket) => existsSync(socket)) ?? systemSockets[0]}`;
}

/** Runs containerd's client in the namespace that CRI uses. @throws CommandError */
export function ctr(endpoint: string, args: readonly string[], timeoutMs?: number): Promise<string> {
  const options = timeoutMs === undefined ? {} : { timeoutMs };
  return runCommand("ctr", ["--address", endpoint.replace(/^unix:\/\//, ""), "--namespace", "k8s.io", ...args], {
    ...options,
    platform: systemPlatform,
  });
}

/** Imports a Docker or OCI archive, which may be compressed with gzip. @throws CommandError */
export async function importIntoContainerd(endpoint: string, archive: string): Promise<void> {
  await using file = await open(archive);
  const isGzip = (await file.read(Buffer.alloc(2), 0, 2, 0)).buffer.toString("hex") === "1f8b";
  if (!isGzip) return void (await ctr(endpoint, ["images", "import", archive], importTimeoutMs));
  const script = 'gzip --decompress --stdout -- "$1" | ctr --address "$2" --namespace k8s.io images import -';
  await runCommand("sh", ["-c", script, "sh", archive, endpoint.replace(/^unix:\/\//, "")], {
    timeoutMs: importTimeoutMs,
    platform: systemPlatform,
  });
}

export interface PrivateContainerd {
  /** Holds images and writable layers. */
  readonly rootDir: string;
  /**
   * Holds the socket, whose path is limited to 100 bytes, and state that lasts until reboot. Its parent gets mode 0711.
   */
  readonly stateDir: string;
  readonly logFile: string;
  /** The command prefix that enters the node's network namespace. */
  readonly enter: readonly string[];
}

export function privateEndpoint({ stateDir }: Pick<PrivateContainerd, "stateDir">): string {
  return `unix://${join(stateDir, "containerd.sock")}`;
}

/**
 * Starts the instance unless it runs. It outlives the caller.
 * @param versionAt the version of the runtime that serves CRI at an endpoint, if one does
 * @returns that version
 * @throws Error that names the log
 */
export async function startContainerd(
  instance: PrivateContainerd,
  versionAt: (endpoint: string) => Promise<string | undefined>,
): Promise<string> {
  if ((await pidOf(instance)) === undefined) await spawnContainerd(instance);
  for (let poll = 0; poll < pollsMax; poll += 1) {
    const version = await versionAt(privateEndpoint(instance));
    if (version !== undefined) return version;
    await delay(pollMs);
    if (!existsSync(`/proc/${await readFile(pidFile(instance), "utf8")}`)) break;
  }
  throw new Error(`containerd did not start; see ${instance.logFile}`);
}

/** Imports the local images, which the instance needs for its sandboxes. */
export async function importLocalImages(instance: PrivateContainerd): Promise<void> {
  const images = { [localImage]: {}, [localPauseImage]: pauseSettings };
  await withBusyboxArchive(images, (archive) => importIntoContainerd(privateEndpoint(instance), archive));
}

/** Containers keep running. @param removeState for an instance whose pods have been removed */
export async function stopContainerd(instance: PrivateContainerd, { removeState = false } = {}): Promise<void> {
  const pid = await pidOf(instance);
  if (pid !== undefined) process.kill(pid, "SIGTERM");
  for (let poll = 0; pid !== undefined && (await pidOf(instance)) === pid; poll += 1) {
    if (poll === pollsMax) process.kill(pid, "SIGKILL");
    await delay(pollMs);
  }
  await rm(pidFile(instance), { force: true });
  if (removeState) await removeMountedTree(instance.stateDir, { platform: systemPlatform });
}

async function spawnContainerd(instance: PrivateContainerd): Promise<void> {
  const { rootDir, stateDir, logFile, enter } = instance;
  for (const folder of [rootDir, cniConfDir(instance), dirname(logFile)]) await mkdir(folder, { recursive: true });
  // The root of a user namespace must reach its container's root file system.
  for (const folder of [dirname(stateDir), stateDir]) await chmod(folder, 0o711);
  await writeFile(configFile(instance), await configText(instance));
  const log = openSync(logFile, "a", 0o600);
  const [file = "", ...args] = [...enter, "containerd", "--log-level", "warn", "--config", configFile(instance)];
  // NOTIFY_SOCKET belongs to the caller's unit.
  const env = { ...process.env, PATH: commandPath({ platform: systemPlatform }), NOTIFY_SOCKET: undefined };
  const child = spawn(file, args, { cwd: stateDir, detached: true, stdio: ["ignore", log, log], env });
  closeSync(log);
  await new Promise((resolve, reject) => child.once("spawn", resolve).once("error", reject));
  child.unref();
  await writeFile(pidFile(instance), String(child.pid));
}

/** Version 2 of the format is read by containerd 1.6 to 2.x. */
async function configText(instance: PrivateContainerd): Promise<string> {
  const quoted = JSON.stringify;
  const [, bounding = "0"] = /^CapBnd:\s*(\w+)$/m.exec(await readFile("/proc/self/status", "utf8")) ?? [];
  const mayLowerOomScores = ((BigInt(`0x${bounding}`) >> capSysResource) & 1n) === 1n;
  const cri = 'plugins."io.containerd.grpc.v1.cri"';
  return `version = 2
root = ${quoted(instance.rootDir)}
state = ${quoted(instance.stateDir)}
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.nri.v1.nri"]
[grpc]
address = ${quoted(join(instance.stateDir, "containerd.sock"))}
[${cri}]
sandbox_image = ${quoted(`docker.io/${localPauseImage}`)}
restrict_oom_score_adj = ${!mayLowerOomScores}
netns_mounts_under_state_dir = true
enable_unprivileged_ports = true
enable_unprivileged_icmp = true
enable_cdi = true
[${cri}.cni]
bin_dir = ${quoted(findCniPluginDir({ platform: systemPlatform }))}
conf_dir = ${quoted(cniConfDir(instance))}
[${cri}.containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
[${cri}.containerd.runtimes.runc.options]
SystemdCgroup = ${existsSync("/run/systemd/system")}
`;
}

/** The pid file can outlive its process, so the command line is checked. */
async function pidOf(instance: PrivateContainerd): Promise<number | undefined> {
  const pid = Number(await readFile(pidFile(instance), "utf8").catch(() => ""));
  const commandLine = await readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "");
  return commandLine.split("\0").includes(configFile(instance)) ? pid : undefined;
}

const pidFile = ({ stateDir }: PrivateContainerd): string => join(stateDir, "containerd.pid");
const configFile = ({ stateDir }: PrivateContainerd): string => join(stateDir, "config.toml");
const cniConfDir = ({ stateDir }: PrivateContainerd): string => join(stateDir, "net.d");
