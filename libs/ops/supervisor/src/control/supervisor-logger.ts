// The supervisor's log has two outputs: JSON lines like those of every component, and sentences for the terminal.
import { messageOf, OperationError, printable } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import {
  createLogger,
  forwardingLogger,
  logLevels,
  parseLogLevels,
  sentenceLogger,
  type Logger,
  type LogLevel,
} from "@triarch/telemetry";

const component = "supervisor";

export interface SupervisorLoggerOptions {
  /** The `log-level` setting, which changes while the supervisor runs. It applies to `append`. */
  readonly levels: () => string;
  /** Gets a JSON line with its line break. */
  readonly append: (line: string) => void;
  /** Gets the sentences from `info` up at every log level, because scripts wait for them. */
  readonly print: (sentence: string) => void;
}

/** An entry with `audit: true` records who was given keys or access, so no log level drops it. */
export function supervisorLogger(platform: Platform, { levels, append, print }: SupervisorLoggerOptions): Logger {
  const terminal = sentenceLogger((sentence) => print(printable(sentence)));
  const write = (line: string): void => {
    try {
      append(`${printable(line.trimEnd())}\n`);
    } catch {
      // The folder does not exist yet, or the disk is full. The terminal has the sentence.
    }
  };
  const file = createLogger({ component, levels: "trace", destination: { write } }, { platform });
  return forwardingLogger(({ level, fields, message }) => {
    if (fields["audit"] === true || logLevels.indexOf(level) >= logLevels.indexOf(ownLevel(levels())))
      file[level]({ ...fields, error: summaryOf(fields["error"]) }, message);
    terminal[level](fields, message);
  });
}

/** An invalid setting stops the other components, and the supervisor must be able to log that. */
function ownLevel(levels: string): LogLevel {
  try {
    const { level, components } = parseLogLevels(levels);
    return components.get(component) ?? level;
  } catch {
    return "info";
  }
}

/** Causes and other properties are left out: they may quote a join token or a key that failed to parse. */
function summaryOf(error: unknown): object | undefined {
  if (error === undefined) return undefined;
  if (!(error instanceof Error)) return { message: messageOf(error) };
  const { code } = error instanceof OperationError ? error.failure : (error as NodeJS.ErrnoException);
  return { type: error.name, message: messageOf(error), code };
}
