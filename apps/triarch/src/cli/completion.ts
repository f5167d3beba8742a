import { Argument, type Command } from "commander";
import type { Platform } from "@triarch/platform";

/** Registers `completion`. */
export function registerCompletionCommand(platform: Platform, program: Command): void {
  program
    .command("completion")
    .description("print a shell's completion script; the system packages install them")
    .addArgument(new Argument("<shell>").choices(["bash", "zsh", "fish"]))
    .action(async (shell: "bash" | "zsh" | "fish") => {
      const { completionScript } = await import("../output/completion.ts");
      platform.process.stdout.write(completionScript(shell, program));
    });
}
