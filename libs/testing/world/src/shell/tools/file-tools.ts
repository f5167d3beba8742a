// The small tools that work on files.
import { flagsOf } from "../../disk/arguments.ts";
import { fail, ignoring } from "../../disk/errors.ts";
import { Directory } from "../../disk/inode.ts";
import { makeDirectories } from "../../disk/trees.ts";
import { unmodelled } from "../syntax.ts";
import { parseArguments, type Tool } from "../tool.ts";
import type { View } from "../view.ts";
import { walk } from "./members.ts";

/** In place of the checksum, by which gzip detects a torn file. */
const gzipTrailer = "\nend of the compressed data\n";

export const fileTools: Readonly<Record<string, Tool>> = {
  async cat(args, { view, stdin, stdout }) {
    const { operands } = parseArguments(args, "");
    if (operands.length === 0) await stdout(await stdin.read());
    for (const path of operands) await stdout(await view.read(path));
  },
  async head(args, { stdin, stdout }) {
    await stdout(await stdin.read(Number(parseArguments(args, "-c:").options.get("-c"))));
  },
  async gzip(args, { view, stdin, stdout }) {
    const { options, operands } = parseArguments(args, "-1 -d -c");
    if (!options.has("-d")) return stdout((await stdin.read()) + gzipTrailer);
    const content = await view.read(operands[0] ?? "");
    return content.endsWith(gzipTrailer) ? stdout(content.slice(0, -gzipTrailer.length)) : 1;
  },
  async ls(args, { view, stdout }) {
    const [folder = "."] = parseArguments(args, "-1").operands;
    const names = await view.call(folder, (calls, path) => calls.directory(path).names());
    await stdout(names.flatMap((name) => (name.startsWith(".") ? [] : `${name}\n`)).join(""));
  },
  async du(args, { view, stdout }) {
    const [folder = "."] = parseArguments(args, "-s -x -B -1").operands;
    const entries = await Array.fromAsync(walk(view, folder));
    await stdout(`${entries.reduce((sum, [, { sizeBytes }]) => sum + sizeBytes, 0)}\t${folder}\n`);
  },
  async mkdir(args, { view }) {
    const { options, operands } = parseArguments(args, "-p");
    for (const folder of operands)
      await view.call(folder, (calls, path) => (options.has("-p") ? makeDirectories(calls, path) : calls.mkdir(path)));
  },
  async rmdir(args, { view }) {
    for (const folder of parseArguments(args, "").operands) await view.call(folder, (calls, path) => calls.rmdir(path));
  },
  async chmod(args, { view }) {
    const { options, operands } = parseArguments(args, "-R");
    const [mode = "", ...paths] = operands.filter((operand) => operand !== "--");
    if (!/^([0-7]+|u\+rwX)$/.test(mode)) unmodelled(`chmod ${mode}`);
    for (const path of paths) {
      for await (const [, inode] of walk(view, path, options.has("-R") ? Infinity : 0)) {
        const widened = inode.attributes.permissions | (inode instanceof Directory ? 0o700 : 0o600);
        inode.setAttributes({ permissions: mode === "u+rwX" ? widened : parseInt(mode, 8) });
      }
    }
  },
  async mv(args, { view }) {
    const [source = "", target = ""] = parseArguments(args, "-T").operands;
    await view.call(source, (calls, path) => calls.rename(path, view.outside(target)));
  },
  async ln(args, { view }) {
    const { options, operands } = parseArguments(args, "-s -f -T -P");
    const [source = "", target = ""] = operands;
    await view.call(target, (calls, path) => {
      if (options.has("-f")) ignoring(["ENOENT"], () => calls.unlink(path));
      // The disk follows links, and knows no sandbox.
      if (options.has("-s")) calls.symlink(source.startsWith("/") ? view.outside(source) : source, path);
      else calls.link(view.outside(source), path);
    });
  },
  async rm(args, { view }) {
    const { options, operands } = parseArguments(args, "-r -f --one-file-system");
    if (!options.has("-f")) unmodelled("rm without -f");
    for (const path of operands) await remove(view, path, options.has("-r"));
  },
  async sync(args, { view }) {
    const { options, operands } = parseArguments(args, "-f");
    for (const operand of operands) {
      await view.call(
        operand,
        (calls, path) => {
          using file = calls.open(path, flagsOf("r"));
          if (options.has("-f")) file.volume.syncAll();
          else file.sync();
        },
        "sync",
      );
    }
  },
};

async function remove(view: View, path: string, isRecursive: boolean): Promise<void> {
  const inode = await view.find(path);
  if (inode === undefined) return;
  const isFolder = inode instanceof Directory;
  if (isFolder && !isRecursive) fail("EISDIR", { syscall: "unlink", path });
  for (const name of isFolder ? inode.names() : []) await remove(view, `${path}/${name}`, true);
  await view.call(path, (calls, outside) => ignoring(["ENOENT"], () => calls[isFolder ? "rmdir" : "unlink"](outside)));
}
