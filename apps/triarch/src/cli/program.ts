import { Command } from "commander";
import type { WithPlatform } from "@triarch/platform";
import { releaseSignals } from "./action.ts";
import { registerCompletionCommand } from "./completion.ts";
import { registerConfigCommands } from "./config.ts";
import { registerConsoleCommand } from "./console.ts";
import { registerDrillCommands } from "./drill.ts";
import { registerEnvtestCommand } from "./envtest.ts";
import { registerHostAdminCommands } from "./host-admin.ts";
import { registerHostCommands } from "./host.ts";
import { registerImageCommands } from "./image.ts";
import { registerLifecycleCommands } from "./lifecycle.ts";
import { registerLocalCommands } from "./local.ts";
import { registerMemberCommands } from "./member.ts";
import { registerMoveCommands } from "./move.ts";
import { registerNotifyCommands } from "./notify.ts";
import { registerRelayCommands } from "./relay.ts";
import { registerSnapshotCommands } from "./snapshot.ts";
import { registerVolumeCommands } from "./volume.ts";
import { registerWalCommands } from "./wal.ts";

/** The whole command tree. Building it loads no command implementation. */
export function buildProgram({ platform }: WithPlatform): Command {
  const program = new Command("triarch")
    .description("A highly available Kubernetes control plane")
    .version(platform.version)
    .configureOutput({
      writeOut: (text) => platform.process.stdout.write(text),
      writeErr: (text) => platform.process.stderr.write(text),
    })
    .exitOverride()
    .showHelpAfterError("(see --help)");

  registerLocalCommands(platform, program);
  registerHostCommands(platform, program);
  registerHostAdminCommands(platform, program);
  registerEnvtestCommand(platform, program);
  registerConfigCommands(platform, program);
  registerNotifyCommands(platform, program);
  registerSnapshotCommands(platform, program);
  registerMoveCommands(platform, program);
  registerMemberCommands(platform, program);
  registerLifecycleCommands(platform, program);
  registerVolumeCommands(platform, program);
  registerImageCommands(platform, program);
  registerWalCommands(platform, program);
  registerDrillCommands(platform, program);
  registerConsoleCommand(platform, program);
  registerRelayCommands(platform, program);
  registerCompletionCommand(platform, program);
  program.command("supervise <plan>", { hidden: true }).action(async (plan: string) => {
    const { superviseCommand } = await import("../commands/supervise.ts");
    releaseSignals(platform);
    await superviseCommand(platform, plan);
  });
  return program;
}
