// How a command finds its cluster: in a data directory, or through an administrator's kubeconfig.
import { delimiter, join } from "node:path";
import { Option, type Command } from "commander";
import type { Platform } from "@triarch/platform";
import { dataDir } from "./options.ts";

/**
 * Adds --data-dir and --kubeconfig. $KUBECONFIG applies when no data directory is given or found.
 * @param needsCluster false for a call that works on files alone, which $KUBECONFIG must not redirect
 */
export function targeting(
  platform: Platform,
  command: Command,
  {
    needsCluster = () => true,
    kubeconfig = "an administrator's kubeconfig",
  }: { readonly needsCluster?: (command: Command) => boolean; readonly kubeconfig?: string } = {},
): Command {
  const description = `${kubeconfig}, to work from another machine (default: $KUBECONFIG, if there is no data directory)`;
  return command
    .addOption(dataDir(platform))
    .addOption(new Option("--kubeconfig <file>", description).conflicts(["dataDir", "endpoints"]))
    .hook("preAction", () => {
      const options = command.opts<{ dataDir: string; kubeconfig?: string }>();
      const isGiven =
        command.getOptionValueSource("dataDir") !== "default" || Boolean(platform.process.env["TRIARCH_DATA_DIR"]);
      const isFound = ["cluster.json", "host.json"].some((file) =>
        platform.files.existsSync(join(options.dataDir, file)),
      );
      if (options.kubeconfig !== undefined || isGiven || isFound || !needsCluster(command)) return;
      command.setOptionValue("kubeconfig", platform.process.env["KUBECONFIG"]?.split(delimiter).find(Boolean));
    });
}
