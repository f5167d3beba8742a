// A fault's holder removes its packet filters. systemd kills it together with a supervisor that has crashed, and the host would
// then stay cut off until it reboots.
import { readCommand, runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { filterTools } from "./server-loss.ts";
import { unplugChain } from "./unplug.ts";

/** Removes all rules of drills from this network namespace. @returns whether there were any */
export async function removeLeftRules(): Promise<boolean> {
  let isFound = false;
  for (const tool of await filterTools()) {
    for (const table of ["filter", "mangle"]) {
      const commands = removalOf(
        await readCommand(tool.replace("restore", "save"), ["-t", table], { platform: systemPlatform }),
      );
      if (commands.length === 0) continue;
      await runCommand(tool, ["--noflush", "-w"], {
        input: [`*${table}`, ...commands, "COMMIT", ""].join("\n"),
        platform: systemPlatform,
      });
      isFound = true;
    }
  }
  return isFound;
}

function removalOf(savedTable: string): readonly string[] {
  const lines = savedTable.split("\n");
  const isOfDrill = (line: string): boolean =>
    line.endsWith(`-j ${unplugChain}`) || /--comment "?triarch-drill"? -j DROP$/.test(line);
  const deletions = lines.filter(isOfDrill).map((line) => line.replace(/^-A/, "-D"));
  const hasChain = lines.some((line) => line.startsWith(`:${unplugChain} `));
  return hasChain ? [...deletions, `-F ${unplugChain}`, `-X ${unplugChain}`] : deletions;
}
