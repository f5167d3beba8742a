import { spawn } from "node:child_process";
import { existsSync, mkdirSync, openSync, readFileSync, rmSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import Docker from "dockerode";
import { systemPlatform } from "@triarch/platform";
import { commandPath, runCommand, tryCommand } from "./command.ts";

/** How long to wait for the socket of a newly started Docker Engine to respond. */
const engineStartMs = 30_000;

export function dockerClient({ timeoutMs }: { readonly timeoutMs?: number } = {}): Docker {
  return timeoutMs === undefined ? new Docker() : new Docker({ timeout: timeoutMs });
}

/** The engine's version, or undefined if no socket responds. */
export async function dockerVersion(docker = dockerClient()): Promise<string | undefined> {
  try {
    return (await docker.version()).Version;
  } catch {
    return undefined;
  }
}

/**
 * Starts the engine and waits until it responds. Where systemd has a unit for it, that is started, because a second
 * dockerd would lack the unit's settings and keep it from starting. Otherwise dockerd runs detached.
 * @returns its version
 * @throws Error that names the log if it does not respond in 30 s
 */
export async function startDockerEngine(logFolder: string): Promise<string> {
  const unit = await tryCommand("systemctl", ["show", "--property=LoadState", "--value", "docker.service"], {
    platform: systemPlatform,
  });
  if (unit.exitCode !== 0 || unit.stdout.trim() === "not-found") return startDetached(logFolder);
  await runCommand("systemctl", ["start", "docker.service"], {
    timeoutMs: 4 * engineStartMs,
    platform: systemPlatform,
  });
  const version = await dockerVersion();
  if (version === undefined) throw new Error("docker.service does not respond; see `journalctl -u docker`");
  return version;
}

async function startDetached(logFolder: string): Promise<string> {
  mkdirSync(logFolder, { recursive: true });
  removeStalePidFile("/var/run/docker.pid", "dockerd");
  removeStalePidFile("/var/run/docker/containerd/containerd.pid", "containerd");
  const logFile = `${logFolder}/dockerd.log`;
  const log = openSync(logFile, "a");
  const child = spawn("dockerd", [], {
    detached: true,
    stdio: ["ignore", log, log],
    env: { ...process.env, PATH: commandPath({ platform: systemPlatform }) },
  });
  let ended: string | undefined;
  child.once("error", (error) => (ended = error.message));
  child.once("exit", (code) => (ended = `it ended with code ${code}`));
  child.unref();
  const deadline = performance.now() + engineStartMs;
  while (performance.now() < deadline && ended === undefined) {
    const version = await dockerVersion();
    if (version !== undefined) return version;
    await delay(100);
  }
  throw new Error(`dockerd did not start (${ended ?? `no response in ${engineStartMs / 1000} s`}); see ${logFile}`);
}

/** A killed engine leaves its pid file behind. If another process has reused that pid, dockerd does not start. */
export function removeStalePidFile(file: string, program: string): void {
  try {
    const pid = readFileSync(file, "utf8").trim();
    const name = existsSync(`/proc/${pid}/comm`) ? readFileSync(`/proc/${pid}/comm`, "utf8").trim() : "";
    if (name !== program) rmSync(file, { force: true });
  } catch {
    // There is no stale pid file.
  }
}
