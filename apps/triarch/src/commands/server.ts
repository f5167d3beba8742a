import { runProgram } from "./run-program.ts";

/** Runs one master from its configuration file. */
export function serverCommand(options: { config: string; logLevel: string }, signal: AbortSignal): Promise<number> {
  return runProgram("apiserver", ["--config", options.config, "--log-level", options.logLevel], signal);
}
