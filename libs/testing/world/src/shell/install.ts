// Gives a computer bash, and the tools with which the product's scripts copy and move files.
import { assertDefined } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Computer } from "../machine/computer.ts";
import { bash } from "./bash.ts";
import { Input } from "./streams.ts";
import { unmodelled } from "./syntax.ts";
import { reportingErrors, type Surroundings, type Tool } from "./tool.ts";
import { cp, rsync, tar } from "./tools/copiers.ts";
import { fileTools } from "./tools/file-tools.ts";
import { find } from "./tools/find.ts";
import { sed } from "./tools/sed.ts";
import { wrappers } from "./tools/wrappers.ts";
import { xfsIo } from "./tools/xfs-io.ts";
import { View } from "./view.ts";

const tools = new Map<string, Tool>(
  Object.entries({ ...fileTools, ...wrappers, bash, cp, find, rsync, sed, tar, xfs_io: xfsIo }),
);

export function installShell(computer: Computer): void {
  for (const name of tools.keys()) computer.programs.set(name, { main: (platform) => main(computer, platform) });
}

async function main(computer: Computer, { process: current }: Platform): Promise<void> {
  const process = assertDefined(computer.targetsOf(current.pid)[0], "it runs");
  current.exitCode = await launch(current.argv, {
    process,
    view: new View(process.diskOf(process.mainTask), computer.home),
    stdin: new Input(process.stdin),
    stdout: (data) => void current.stdout.write(Buffer.from(data, "latin1")),
    stderr: (data) => void current.stderr.write(Buffer.from(data, "latin1")),
    launch,
  });
}

function launch([name = "", ...args]: readonly string[], around: Surroundings): Promise<number> {
  const tool = tools.get(name) ?? unmodelled(`the program ${name}`);
  return reportingErrors(name, around, () => tool(args, around));
}
