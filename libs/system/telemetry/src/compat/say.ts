// Up to 0.4.0, the supervisor's parts took a function for their messages in place of a logger.
import type { Logger } from "../logger.ts";
import { forwardingLogger } from "../sentence-logger.ts";

export type Say = (line: string) => void;

/** For options that were released with `say`. New options take only a logger. */
export type LoggerOrSay =
  { readonly logger: Logger; readonly say?: undefined } | { readonly logger?: undefined; readonly say: Say };

/** `say` gets the bare messages from `info` up. */
export function loggerOf(options: LoggerOrSay): Logger {
  if (options.logger !== undefined) return options.logger;
  return forwardingLogger(({ level, message }) => {
    if (level !== "trace" && level !== "debug") options.say(message);
  });
}
