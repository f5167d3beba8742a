// A real API server with a probe on its main thread. measure.ts forks it with --expose-gc.
import { readFileSync, writeFileSync } from "node:fs";
import { standaloneServer, startApiServer } from "@triarch/apiserver";
import { systemPlatform } from "@triarch/platform";

export interface Cost {
  /** The most CPU time that the main thread used between two turns of its event loop. */
  readonly stallMs: number;
  readonly cpuMs: number;
  /** How far the resident memory of the whole process rose. */
  readonly peakBytes: number;
}

/** "start" begins a measurement after a garbage collection. "mark" ends one and begins the next. "read" only reports. */
export type Order = "start" | "read" | "mark";

const [dataDir = "", token] = process.argv.slice(2);
const options = { dataDir, port: 0, token, secure: false, serviceCidr: "10.96.0.0/16", logLevels: "error" };
const server = await startApiServer(await standaloneServer(options, { platform: systemPlatform }));

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

function memoryBytes(field: "VmRSS" | "VmHWM"): number {
  return Number(new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync("/proc/self/status", "utf8"))?.[1]) * 1024;
}

let [startMs, lastTurnMs, stallMs, startBytes] = [0, 0, 0, 0];

function onTurn(): void {
  const nowMs = cpuMs();
  stallMs = Math.max(stallMs, nowMs - lastTurnMs);
  lastTurnMs = nowMs;
}

setInterval(onTurn, 1);
process.on("disconnect", () => process.exit(0));
process.on("message", (order: Order) => {
  if (order === "start") {
    // This kind of collection also returns free memory to the system.
    gc?.({ type: "major", execution: "sync", flavor: "last-resort" });
    writeFileSync("/proc/self/clear_refs", "5");
    [startMs, lastTurnMs, stallMs, startBytes] = [cpuMs(), cpuMs(), 0, memoryBytes("VmRSS")];
  }
  onTurn();
  process.send?.({ stallMs, cpuMs: cpuMs() - startMs, peakBytes: memoryBytes("VmHWM") - startBytes } satisfies Cost);
  if (order === "mark") [startMs, lastTurnMs, stallMs] = [cpuMs(), cpuMs(), 0];
});
process.send?.(server.addresses[0]?.port);
