import { Command } from "commander";
import { version } from "@triarch/operation";
import { releaseSignals } from "./action.ts";
import { registerCompletionCommand } from "./completion.ts";
import { registerConfigCommands } from "./config.ts";
import { registerConsoleCommand } from "./console.ts";
import { registerDrillCommands } from "./drill.ts";
import { registerHostAdminCommands } from "./host-admin.ts";
import { registerHostCommands } from "./host.ts";
import { registerImageCommands } from "./image.ts";
import { registerLifecycleCommands } from "./lifecycle.ts";
import { registerLocalCommands } from "./local.ts";
import { registerMemberCommands } from "./member.ts";
import { registerRelayCommands } from "./relay.ts";
import { registerSnapshotCommands } from "./snapshot.ts";
import { registerWalCommands } from "./wal.ts";

/** The whole command tree. Building it loads no command implementation. */
export function buildProgram(): Command {
  const program = new Command("triarch")
    .description("A highly available Kubernetes control plane")
    .version(version)
    .exitOverride()
    .showHelpAfterError("(see --help)");

  registerLocalCommands(program);
  registerHostCommands(program);
  registerHostAdminCommands(program);
  registerConfigCommands(program);
  registerSnapshotCommands(program);
  registerMemberCommands(program);
  registerLifecycleCommands(program);
  registerImageCommands(program);
  registerWalCommands(program);
  registerDrillCommands(program);
  registerConsoleCommand(program);
  registerRelayCommands(program);
  registerCompletionCommand(program);
  program.command("supervise <plan>", { hidden: true }).action(async (plan: string) => {
    const { superviseCommand } = await import("../commands/supervise.ts");
    releaseSignals();
    await superviseCommand(plan);
  });
  return program;
}
