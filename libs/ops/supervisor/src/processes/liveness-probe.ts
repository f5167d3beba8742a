// Probes one run of a component at /livez on its unix socket. A flood on its ports, an iptables rule or another network
// namespace cannot come between the two.
import type { Socket } from "node:net";
import type { Timers } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { probeIntervalMs, type HangDetector, type SilentInterval } from "./hang-detector.ts";

export interface LivenessProbeOptions {
  readonly socketPath: string;
  /** For a thread, the supervisor's own. */
  readonly pid: number;
  readonly detector: HangDetector;
  readonly onHang: (silentMs: number) => void;
  readonly timers?: Pick<Timers, "every">;
}

interface ThreadSample {
  readonly cpuWaitMs: number;
  readonly waitsForDisk: boolean;
}

/**
 * One probe is in flight at a time, without a timeout. Anything but silence counts as a response, including
 * ECONNREFUSED from a component that is still starting. Probes share a connection, which costs both sides less at rest.
 *
 * @returns a function that stops probing
 */
export function probeLiveness(platform: Platform, options: LivenessProbeOptions): () => void {
  const { socketPath, pid, detector, onHang, timers = platform.timers } = options;
  let socket: Socket | undefined;
  let isInFlight = false;
  const open = (): Socket =>
    platform.network
      .connect({ path: socketPath })
      .on("error", () => undefined)
      .on("data", () => (isInFlight = false))
      .on("close", () => {
        socket = undefined;
        isInFlight = false;
      });
  let previous: { readonly atMs: number; readonly threads: ReadonlyMap<string, ThreadSample> } | undefined;
  const timer = timers.every(probeIntervalMs, () => {
    if (!isInFlight) {
      previous = undefined;
      detector.responded();
      isInFlight = true;
      socket ??= open();
      socket.write("GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n");
      return;
    }
    const current = { atMs: platform.clock.monotonicMs(), threads: sampleThreads(platform, pid) };
    const silentMs =
      previous &&
      detector.stayedSilent({
        elapsedMs: current.atMs - previous.atMs,
        ...delaysOf(previous.threads, current.threads),
      });
    previous = current;
    if (silentMs !== undefined) onHang(silentMs);
  });
  return () => {
    timer.cancel();
    socket?.destroy();
  };
}

function delaysOf(
  before: ReadonlyMap<string, ThreadSample>,
  after: ReadonlyMap<string, ThreadSample>,
): Omit<SilentInterval, "elapsedMs"> {
  const waitsMs = [...after].map(([id, { cpuWaitMs }]) => cpuWaitMs - (before.get(id)?.cpuWaitMs ?? 0));
  return {
    cpuWaitMs: Math.max(0, ...waitsMs),
    waitsForDisk: [...after.values()].some((thread) => thread.waitsForDisk),
  };
}

/** Empty where there is no /proc; all elapsed time counts then. */
function sampleThreads(platform: Platform, pid: number): ReadonlyMap<string, ThreadSample> {
  const threads = new Map<string, ThreadSample>();
  try {
    for (const id of platform.files.readdirSync(`/proc/${pid}/task`)) {
      const stat = platform.files.readFileSync(`/proc/${pid}/task/${id}/stat`, "utf8");
      const [, waitNanos = "0"] = platform.files.readFileSync(`/proc/${pid}/task/${id}/schedstat`, "utf8").split(" ");
      threads.set(id, { cpuWaitMs: Number(waitNanos) / 1e6, waitsForDisk: stat[stat.lastIndexOf(")") + 2] === "D" });
    }
  } catch {
    // A thread has just exited, or the kernel does not report these figures.
  }
  return threads;
}
