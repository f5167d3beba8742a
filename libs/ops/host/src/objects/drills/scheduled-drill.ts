// Runs a scheduled drill as a process of its own, which outlives a change of leader and records its result itself.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { open, readFile } from "node:fs/promises";
import type { ClusterPaths } from "@triarch/data-dir";
import { ownProgram } from "@triarch/supervisor";

/** Longer than any drill's own deadline. */
export const scheduledDrillMsMax = 30 * 60_000;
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
