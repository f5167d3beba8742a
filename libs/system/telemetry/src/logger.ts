import { pino, type DestinationStream } from "pino";
import type { WithPlatform } from "@triarch/platform";
import { withErrorsDescribed } from "./error-fields.ts";
import { logDestination } from "./log-destination.ts";

/**
 * Writes one JSON line per event. The first argument holds the fields. The second is a short constant message, so that
 * lines of one kind can be counted. The supervisor's messages are whole sentences, because it also prints them.
 */
export interface Logger {
  trace(fields: object, message: string): void;
  debug(fields: object, message: string): void;
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
  /** A logger whose lines also carry `fields`. */
  child(fields: Readonly<Record<string, unknown>>): Logger;
}

export const logLevels = ["trace", "debug", "info", "warn", "error", "silent"] as const;
export type LogLevel = (typeof logLevels)[number];

/**
 * Levels per component: `info` for all, or `info,raft=debug,http=warn`.
 * @throws Error that names the part it could not read
 */
export function parseLogLevels(text: string): {
  readonly level: LogLevel;
  readonly components: ReadonlyMap<string, LogLevel>;
} {
  let level: LogLevel = "info";
  const components = new Map<string, LogLevel>();
  for (const part of text.split(",").filter((piece) => piece !== "")) {
    const [left, right] = part.split("=");
    const found = logLevels.find((known) => known === (right ?? left));
    if (found === undefined || left === undefined) {
      throw new Error(`log level "${part}" is not one of ${logLevels.join(", ")} (or component=level)`);
    }
    if (right === undefined) level = found;
    else components.set(left, found);
  }
  return { level, components };
}

export interface LoggerOptions {
  readonly component: string;
  /** As for `parseLogLevels`; default `info`. */
  readonly levels?: string;
  /** Default: standard error. */
  readonly destination?: DestinationStream;
}

export function createLogger(options: LoggerOptions, { platform }: WithPlatform): Logger {
  const levels = parseLogLevels(options.levels ?? "info");
  const logger = pino(
    {
      base: { component: options.component },
      level: levels.components.get(options.component) ?? levels.level,
      timestamp: () => `,"time":"${new Date(platform.clock.nowMs()).toISOString()}"`,
      formatters: { level: (label) => ({ level: label }), log: withErrorsDescribed },
      // pino would describe the key `err` a second time.
      serializers: { err: (value: unknown) => value },
    },
    options.destination ?? logDestination(platform, logFd({ platform })),
  );
  // pino does not format the fields of a child. Children inherit this method.
  const { child } = logger as { child: (this: Logger, fields: object) => Logger };
  return Object.assign(logger as Logger, {
    child(this: Logger, fields: object): Logger {
      return child.call(this, withErrorsDescribed(fields));
    },
  });
}

/** A component that runs as a thread of the supervisor is given its own log file. */
export function logFd({ platform }: WithPlatform): number {
  return platform.threads.parentPort === null ? 2 : Number(platform.process.env["TRIARCH_LOG_FD"] ?? 2);
}

/** For tests and for libraries whose caller passed none. */
export const silentLogger: Logger = pino({ level: "silent" });
