import { Argument, type Command } from "commander";

/** Registers `completion`. */
export function registerCompletionCommand(program: Command): void {
  program
    .command("completion")
    .description("print a shell's completion script; the system packages install them")
    .addArgument(new Argument("<shell>").choices(["bash", "zsh", "fish"]))
    .action(async (shell: "bash" | "zsh" | "fish") => {
      const { completionScript } = await import("../output/completion.ts");
      process.stdout.write(completionScript(shell, program));
    });
}
