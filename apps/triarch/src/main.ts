// The command line. Exit codes: 0 success, 1 failure, 2 invalid usage.
import { CommanderError } from "commander";
import colours from "picocolors";
import { messageOf, OperationError, printable, printableLines } from "@triarch/operation";
import { catchSignals, releaseSignals } from "./cli/action.ts";
import { buildProgram } from "./cli/program.ts";

export { buildProgram };

async function main(): Promise<void> {
  catchSignals();
  try {
    await buildProgram().parseAsync();
  } catch (error) {
    if (error instanceof CommanderError) {
      process.exitCode = error.exitCode === 0 ? 0 : 2;
      return;
    }
    const failure = error instanceof OperationError ? error : undefined;
    console.error(`${colours.red("error:")} ${printableLines(messageOf(error))}`);
    if (failure?.remedy !== undefined) console.error(`       ${printable(failure.remedy)}`);
    if (failure === undefined && process.env["TRIARCH_DEBUG"] !== undefined) console.error(error);
    process.exitCode = failure?.failure.code === "usage" ? 2 : 1;
  } finally {
    releaseSignals();
  }
}

await main();
