// Loggers for a component whose messages an operator reads on a terminal. Each message is a whole sentence, and the
// fields repeat its variable parts.
import type { Logger, LogLevel } from "./logger.ts";

export interface LogEntry {
  readonly level: Exclude<LogLevel, "silent">;
  readonly fields: Readonly<Record<string, unknown>>;
  readonly message: string;
}

/** Passes on the entries of every level. */
export function forwardingLogger(write: (entry: LogEntry) => void, bound: LogEntry["fields"] = {}): Logger {
  const at = (level: LogEntry["level"]) => (fields: object, message: string) =>
    write({ level, fields: { ...bound, ...fields }, message });
  return {
    trace: at("trace"),
    debug: at("debug"),
    info: at("info"),
    warn: at("warn"),
    error: at("error"),
    child: (fields) => forwardingLogger(write, { ...bound, ...fields }),
  };
}

const marks: { readonly [Level in LogLevel]?: string } = { info: "", warn: "warning: ", error: "error: " };

/** Prints the messages from `info` up, without their fields. Warnings and errors are marked. */
export function sentenceLogger(print: (sentence: string) => void): Logger {
  return forwardingLogger(({ level, message }) => {
    const mark = marks[level];
    if (mark !== undefined) print(mark + message);
  });
}
