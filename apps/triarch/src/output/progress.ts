// Progress of long work: one line per step, with its outcome and how long it took. On a terminal the running step shows
// a moving mark and the latest detail; elsewhere a long step writes a line every few seconds.
import colours from "picocolors";
import { messageOf, printable, type Progress } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";

const frames = ["⠋", "⠙", "⠹", "⠸", "⠼", "⠴", "⠦", "⠧", "⠇", "⠏"];
const titleWidth = 34;
/** Shorter than the silence that `watchSilence` allows, so a step's own line comes first. */
const logPeriodMs = 2_400;

export function terminalProgress(platform: Platform, stream = platform.process.stderr): Progress {
  const live = stream.isTTY;
  const write = (line: string): void => void stream.write(`${live ? "\r\u001b[2K" : ""}${line}\n`);
  return {
    async step(title, work, summary) {
      const startedAt = platform.clock.monotonicMs();
      let detail = "";
      let frame = 0;
      const paint = (): void => {
        frame = (frame + 1) % frames.length;
        const room = Math.max(20, (stream.columns || 80) - titleWidth - 6);
        stream.write(
          `\r\u001b[2K${colours.cyan(frames[frame] ?? "")} ${title.padEnd(titleWidth)} ${colours.dim(detail.slice(0, room))}`,
        );
      };
      const log = (): void => write(`… ${title.padEnd(titleWidth)} ${[detail, seconds()].filter(Boolean).join("  ")}`);
      const timer = live ? platform.timers.every(100, paint) : platform.timers.every(logPeriodMs, log).unref();
      const seconds = (): string => colours.dim(`${((platform.clock.monotonicMs() - startedAt) / 1000).toFixed(1)} s`);
      try {
        const result = await work({ detail: (text) => (detail = printable(text)) });
        timer.cancel();
        write(
          `${colours.green("✓")} ${title.padEnd(titleWidth)} ${[printable(summary?.(result) ?? ""), seconds()].filter(Boolean).join("  ")}`,
        );
        return result;
      } catch (error) {
        timer.cancel();
        write(
          `${colours.red("✗")} ${title.padEnd(titleWidth)} ${printable(messageOf(error).split("\n")[0] ?? "")}  ${seconds()}`,
        );
        throw error;
      }
    },
    note: (text) => write(`${colours.yellow("!")} ${printable(text)}`),
  };
}

/** Makes a source's notes, such as the point that was found, appear on standard error. */
export function withNotes<Options extends object>(
  platform: Platform,
  options: Options,
): Options & { readonly note: (text: string) => void } {
  return { ...options, note: (text) => platform.console.error(printable(text)) };
}
