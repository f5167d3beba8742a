import type { DestinationStream } from "pino";
import type { Platform } from "@triarch/platform";

const retryPauseMs = 10;
const retriesMax = 1_000;

/** Writes each line before it returns. A line is dropped if the disk is full, or the pipe's reader is gone or stuck. */
export function logDestination({ files }: Platform, fd: number): DestinationStream {
  return {
    write(line) {
      let rest = Buffer.from(line);
      for (let retries = 0; rest.length > 0 && retries <= retriesMax;) {
        try {
          rest = rest.subarray(files.writeSync(fd, rest));
        } catch (error) {
          if ((error as NodeJS.ErrnoException).code !== "EAGAIN") return;
          retries++;
          Atomics.wait(new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)), 0, 0, retryPauseMs);
        }
      }
    },
  };
}
