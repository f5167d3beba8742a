// The command line. Exit codes: 0 success, 1 failure, 2 invalid usage.
import { CommanderError } from "commander";
import colours from "picocolors";
import { messageOf, OperationError, printable, printableLines } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { catchSignals, releaseSignals } from "./action.ts";
import { buildProgram } from "./program.ts";

export async function main(platform: Platform): Promise<void> {
  catchSignals(platform);
  try {
    await buildProgram({ platform }).parseAsync(platform.process.argv);
  } catch (error) {
    if (error instanceof CommanderError) {
      platform.process.exitCode = error.exitCode === 0 ? 0 : 2;
      return;
    }
    const failure = error instanceof OperationError ? error : undefined;
    platform.console.error(`${colours.red("error:")} ${printableLines(messageOf(error))}`);
    if (failure?.remedy !== undefined) platform.console.error(`       ${printable(failure.remedy)}`);
    if (failure === undefined && platform.process.env["TRIARCH_DEBUG"] !== undefined) platform.console.error(error);
    platform.process.exitCode = failure?.failure.code === "usage" ? 2 : 1;
  } finally {
    releaseSignals(platform);
  }
}
