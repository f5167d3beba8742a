// `sed -n SCRIPT FILE`, where each line of the script is `s|PATTERN|REPLACEMENT|p`.
import { unmodelled } from "../syntax.ts";
import { parseArguments, type Tool } from "../tool.ts";

export const sed: Tool = async (args, { view, stdout }) => {
  const [script = "", file = ""] = parseArguments(args, "-n").operands;
  const substitutions = script
    .trim()
    .split("\n")
    .map((command) => {
      const [, pattern = "", replacement = ""] = /^s\|(.*)\|(.*)\|p$/.exec(command) ?? unmodelled(`sed ${command}`);
      return [new RegExp(pattern.replaceAll(/\\([(){}])/g, "$1")), replacement.replaceAll(/\\(?=\d)/g, "$")] as const;
    });
  for (let line of (await view.read(file)).split("\n"))
    for (const [pattern, replacement] of substitutions)
      if (pattern.test(line)) await stdout(`${(line = line.replace(pattern, replacement))}\n`);
};
