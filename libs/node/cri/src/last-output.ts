// Docker and containerd close a process's pipes 2 s after its exit, with whatever a slow reader has left in them. So
// backpressure applies only while the process runs. Once it has exited, the rest of its output is taken into memory.
import { readFile } from "node:fs/promises";
import { Writable } from "node:stream";
import type { ContainerStreams } from "./container-streams.ts";

/** More than the runtimes' pipes and sockets hold. Beyond it, as when a child process writes on, backpressure applies. */
const lastOutputBytesMax = 8 * 1024 * 1024;
const exitCheckMs = 200;

/**
 * Wraps the targets of a process's output. The wrappers never end them, and drop output once they have closed.
 * @param pid of the process; one that is not known may have exited
 */
export function keepingLastOutput(streams: ContainerStreams, pid: () => number | undefined): ContainerStreams {
  return { ...streams, stdout: wrap(streams.stdout, pid), stderr: wrap(streams.stderr, pid) };
}

function wrap(target: Writable | undefined, pid: () => number | undefined): Writable | undefined {
  if (target === undefined) return undefined;
  let hasExited = false;
  const mayExceed = (): boolean => target.writableLength < lastOutputBytesMax;
  return new Writable({
    // A pipe then queues nothing here, so the target has everything once the source has ended.
    highWaterMark: 1,
    write(chunk: Buffer, _encoding, done) {
      if (!target.writable || target.write(chunk)) return done();
      if (hasExited && mayExceed()) return done();
      let isWaiting = true;
      const proceed = (): void => {
        if (!isWaiting) return;
        isWaiting = false;
        clearInterval(timer);
        target.off("drain", proceed).off("close", proceed).off("error", proceed);
        done();
      };
      const check = async (): Promise<void> => {
        const known = pid();
        hasExited = known === undefined || !(await isRunning(known));
        if (hasExited && mayExceed()) proceed();
      };
      const timer = setInterval(() => void check(), exitCheckMs);
      target.on("drain", proceed).on("close", proceed).on("error", proceed);
    },
  });
}

/** A zombie has exited. */
async function isRunning(pid: number): Promise<boolean> {
  const stat = await readFile(`/proc/${pid}/stat`, "utf8").catch(() => ") Z");
  return !stat.startsWith(") Z", stat.lastIndexOf(")"));
}
