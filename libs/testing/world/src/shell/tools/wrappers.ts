// The tools that run another one.
import { unmodelled } from "../syntax.ts";
import { parseArguments, type Tool } from "../tool.ts";

const commandFailedCode = 123;
/** The options of bwrap that change nothing here, with the number of their values. */
const ignoredByBwrap = new Map(
  Object.entries({
    "--unshare-pid": 0,
    "--cap-add": 1,
    "--chdir": 1,
    "--dir": 1,
    "--tmpfs": 1,
    "--ro-bind-try": 2,
    "--dev-bind": 2,
    "--symlink": 2,
  }),
);

export const wrappers: Readonly<Record<string, Tool>> = {
  nice: (args, around) => around.launch(parseArguments(args, "-n:").operands, around),
  ionice: (args, around) => around.launch(parseArguments(args, "-t -c: -n:").operands, around),
  async xargs(args, around) {
    const names = (await around.stdin.read()).split("\0").slice(0, -1);
    const command = [...parseArguments(args, "-0 -r -x -s:").operands, ...names];
    return names.length === 0 || (await around.launch(command, around)) === 0 ? 0 : commandFailedCode;
  },
  /** A bind follows its path and not its inode, and is never read-only. */
  async bwrap(args, around) {
    const { process, view } = around;
    const [rest, binds] = [[...args], new Map<string, string>()];
    for (let option = rest.shift() ?? "--"; option !== "--"; option = rest.shift() ?? "--") {
      if (option === "--die-with-parent") {
        const withdraw = process.parent?.mainTask.onEnd(() => process.signal("SIGKILL"));
        process.mainTask.onEnd(() => withdraw?.());
      } else if (option === "--bind" || option === "--ro-bind") {
        const [outside = "", inside = ""] = rest.splice(0, 2);
        const call = { syscall: "mount", path: outside };
        binds.set(inside, await view.call(outside, (calls, path) => calls.find(path, "follow", call).realPath));
      } else rest.splice(0, ignoredByBwrap.get(option) ?? unmodelled(`bwrap ${option}`));
    }
    return around.launch(rest, { ...around, view: view.confinedTo(binds) });
  },
};
