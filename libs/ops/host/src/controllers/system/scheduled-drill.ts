// Runs a scheduled drill as a process of its own, which outlives a change of leader and records its result itself.
import { once } from "node:events";
import type { ClusterPaths } from "@triarch/host-files";
import type { Platform } from "@triarch/platform";
import { ownProgram } from "@triarch/supervisor";
import { scheduledDrillMsMax } from "../ports.ts";

const messageLengthMax = 300;

/** An abort interrupts the drill, which then heals its faults. @returns the end of its output */
export async function runScheduledDrill(
  platform: Platform,
  paths: ClusterPaths,
  name: string,
  window: string,
  signal: AbortSignal,
) {
  const logFile = paths.log("scheduled-drill");
  await using log = await platform.files.open(logFile, "w", 0o600);
  const [file, ...args] = ownProgram();
  const flags = ["--data-dir", paths.root, "--yes", "--scheduled", window];
  const child = platform.programs.spawn(file, [...args, "drill", "run", ...flags, "--", name], {
    stdio: ["ignore", log.fd, log.fd],
    signal,
    timeout: scheduledDrillMsMax(name),
    killSignal: "SIGINT",
  });
  await once(child, "exit");
  return (await platform.files.readFile(logFile, "utf8")).trim().replace(/\s+/g, " ").slice(-messageLengthMax);
}
