// Runs a scheduled drill as a process of its own, which outlives a change of leader and records its result itself.
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { open, readFile } from "node:fs/promises";
import { promisify } from "node:util";
import type { ClusterPaths } from "@triarch/host-files";
import { ownProgram } from "@triarch/supervisor";
import { scheduledDrillMsMax } from "../ports.ts";

const restoreDrillMsMax = 60 * 60_000;
const messageLengthMax = 300;

/** An abort interrupts the drill, which then heals its faults. @returns the end of its output */
export async function runScheduledDrill(paths: ClusterPaths, name: string, window: string, signal: AbortSignal) {
  const logFile = paths.log("scheduled-drill");
  await using log = await open(logFile, "w", 0o600);
  const [file, ...args] = ownProgram();
  const flags = ["--data-dir", paths.root, "--yes", "--scheduled", window];
  const child = spawn(file, [...args, "drill", "run", ...flags, "--", name], {
    stdio: ["ignore", log.fd, log.fd],
    signal,
    timeout: scheduledDrillMsMax,
    killSignal: "SIGINT",
  });
  await once(child, "exit");
  return (await readFile(logFile, "utf8")).trim().replace(/\s+/g, " ").slice(-messageLengthMax);
}

/** @returns the last line of its errors */
export async function runRestoreDrill(
  paths: ClusterPaths,
  keyFile: string | undefined,
  signal: AbortSignal,
): Promise<string> {
  const [program, ...start] = ownProgram();
  const key = keyFile === undefined ? [] : ["--key-file", keyFile];
  const args = [...start, "drill", "run", "point-in-time-restore", "--data-dir", paths.root, ...key];
  const { stderr } = await promisify(execFile)(program, args, { signal, timeout: restoreDrillMsMax }).catch(
    (error: { readonly stderr?: string }) => error,
  );
  return stderr?.trim().split("\n").at(-1) ?? "";
}
