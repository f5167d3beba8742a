// `find ROOT` with `-type`, `-name`, `-size`, `-links`, `!`, `-o` and `-printf`. No file may reach an `-exec`.
import { posix } from "node:path";
import { SymbolicLink, type Inode } from "../../disk/inode.ts";
import { unmodelled } from "../syntax.ts";
import type { Tool } from "../tool.ts";
import { typeOf, walk } from "./members.ts";

export const find: Tool = async ([root = "", ...args], { view, stdout }) => {
  const depthOf = (name: string): number | undefined =>
    args.includes(name) ? Number(args.splice(args.indexOf(name), 2)[1]) : undefined;
  const [depthMin = 0, depthMax] = [depthOf("-mindepth"), depthOf("-maxdepth")];
  const expression = args.filter((arg) => !["-xdev", "(", ")"].includes(arg));
  await view.call(root, (calls, outside) => calls.lstat(outside));
  let output = "";
  for await (const [path, inode] of walk(view, root, depthMax)) {
    const relative = path.slice(root.length + 1);
    if ((relative === "" ? 0 : relative.split("/").length) >= depthMin) output += printed(expression, relative, inode);
  }
  await stdout(output);
};

function printed(expression: readonly string[], path: string, inode: Inode): string {
  const rest = [...expression];
  let [holds, isNegated] = [true, false];
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (word === "-o") holds = true;
    else if (word === "!") isNegated = true;
    else if (word === "-exec") return holds ? unmodelled(`find -exec for ${path}`) : "";
    else {
      const operand = rest.shift() ?? "";
      if (word !== "-printf") holds &&= passes(word, operand, path, inode) !== isNegated;
      else if (holds) return formatted(operand, path, inode);
      isNegated = false;
    }
  }
  return "";
}

function passes(test: string, operand: string, path: string, inode: Inode): boolean {
  if (test === "-type") return typeOf(inode) === operand;
  if (test === "-links") return inode.linkCount === Number(operand);
  if (test === "-size" && /^\+\d+M$/.test(operand)) return inode.sizeBytes > parseInt(operand, 10) * 2 ** 20;
  return test === "-name" && operand === ".*" ? posix.basename(path).startsWith(".") : unmodelled(`find ${test}`);
}

function formatted(format: string, path: string, inode: Inode): string {
  const values: Readonly<Record<string, string | number>> = {
    "\\0": "\0",
    "%P": path,
    "%y": typeOf(inode),
    "%s": inode.sizeBytes,
    "%i": inode.ino,
    "%n": inode.linkCount,
    "%l": inode instanceof SymbolicLink ? inode.target : "",
    "%T@": (inode.mtimeMs / 1_000).toFixed(3),
    "%C@": (inode.ctimeMs / 1_000).toFixed(3),
  };
  return format.replaceAll(/\\.|%.@?/g, (directive) => String(values[directive] ?? unmodelled(`find ${directive}`)));
}
