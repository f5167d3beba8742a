// xfs_io, with its commands on the standard input.
//
// No block is shared on the simulated disk. Instead a page's place there follows from its content, so as on XFS, two ranges
// at the same place are equal. A page of zeroes is a hole.
import { hash } from "node:crypto";
import { flagsOf } from "../../disk/arguments.ts";
import { pageBytes } from "../../disk/content.ts";
import { fail } from "../../disk/errors.ts";
import type { OpenFile } from "../../disk/open-file.ts";
import { unmodelled } from "../syntax.ts";
import { parseArguments, reportingErrors, type Surroundings, type Tool } from "../tool.ts";
import type { View } from "../view.ts";
import { awaitCopy } from "./members.ts";

const sectorsPerPage = pageBytes / 512;
const zeroPage = Buffer.alloc(pageBytes);

/** Like some versions, it exits with 0 after a command that has failed. */
export const xfsIo: Tool = async (_args, around) => {
  const opened: string[] = [];
  for (const line of (await around.stdin.read()).split("\n")) {
    const [command = "", ...args] = line.split(" ");
    if (command !== "") await reportingErrors("xfs_io", around, () => perform(command, args, opened, around));
  }
};

async function perform(
  command: string,
  args: readonly string[],
  opened: string[],
  around: Surroundings,
): Promise<void> {
  const { view } = around;
  const { options, operands } = parseArguments(args, command === "pwrite" ? "-q -b: -i: -s:" : "-f -r -n -q -b -w -a");
  const [first = 0, second = 0, third = 0] = operands.slice(Number(command === "reflink")).map(Number);
  if (command === "open") {
    const [path = ""] = operands;
    await withFile(view, path, options.has("-f") ? "a" : "r", () => undefined);
    return void opened.push(path);
  }
  const path = opened.at(-1) ?? fail("EBADF", { syscall: command });
  const write = (bytes: Buffer, offset: number) => withFile(view, path, "r+", (file) => void file.write(bytes, offset));
  switch (command) {
    case "close":
      return void opened.pop();
    case "sync_range":
      return;
    case "truncate":
      return withFile(view, path, "r+", (file) => file.truncate(first));
    case "fpunch":
      return write(Buffer.alloc(second), first);
    case "reflink":
      return write(await readRange(view, operands[0] ?? "", first, third), second);
    case "pwrite":
      await awaitCopy(around);
      return write(await readRange(view, options.get("-i") ?? "", Number(options.get("-s")), second), first);
    case "fiemap":
      return around.stdout(`${path}:\n${await withFile(view, path, "r", (file) => extentsOf(file.readToEnd()))}`);
    default:
      return unmodelled(`the command ${command} of xfs_io`);
  }
}

function extentsOf(content: Buffer): string {
  let [lines, count] = ["", 0];
  for (let index = 0; index * pageBytes < content.length; index++) {
    const page = content.subarray(index * pageBytes, (index + 1) * pageBytes);
    if (page.equals(zeroPage.subarray(0, page.length))) continue;
    const rangeOf = (pages: number): string => `${pages * sectorsPerPage}..${(pages + 1) * sectorsPerPage - 1}`;
    lines += `\t${count++}: [${rangeOf(index)}]: ${rangeOf(parseInt(hash("sha256", page).slice(0, 11), 16))}\n`;
  }
  return lines;
}

function readRange(view: View, path: string, offset: number, length: number): Promise<Buffer> {
  const bytes = Buffer.alloc(length);
  return withFile(view, path, "r", (file) => bytes.subarray(0, file.read(bytes, offset)));
}

function withFile<T>(view: View, path: string, flags: string, use: (file: OpenFile) => T): Promise<T> {
  return view.call(path, (calls, outside) => {
    using file = calls.open(outside, flagsOf(flags));
    return use(file);
  });
}
