// cp, rsync and tar. Only cp, which clones or links, takes no time for a file's content.
import { posix } from "node:path";
import { deflateSync, inflateSync } from "node:zlib";
import { Input } from "../streams.ts";
import { unmodelled } from "../syntax.ts";
import { parseArguments, reportingErrors, type Surroundings, type Tool } from "../tool.ts";
import type { View } from "../view.ts";
import { awaitCopy, readMember, restoreAttributes, walk, writeMember, type Member } from "./members.ts";

const tarErrorCode = 2;
/** Every copy keeps all that the simulated disk has, and the archive has a format of its own. */
const ignoredByTar =
  /^(-p|--null|--sparse|--file=-|--(format|xattrs|acls|numeric|warning|no-unquote|delay|ignore-zeros|same-|preserve).*)$/;

export const cp: Tool = async (args, around) => {
  const { options, operands } = parseArguments(args, "-a -l -x -T -t: --reflink --parents --attributes-only");
  const [{ view }, folder] = [around, options.get("-t")];
  if (options.has("--parents") !== (folder !== undefined)) unmodelled(`cp ${args.join(" ")}`);
  let exitCode = 0;
  for (const source of folder === undefined ? operands.slice(0, 1) : operands) {
    const target = folder === undefined ? (operands[1] ?? "") : posix.join(folder, source);
    const copy = async (): Promise<void> => {
      await view.call(source, (calls, outside) => calls.lstat(outside));
      await copyTree(view, { source, target }, async (member, from) => {
        if (options.has("-l")) return link(view, from, member.path);
        if (!options.has("--attributes-only")) return writeMember(view, member);
        const exists = (await view.find(member.path)) !== undefined;
        return exists ? restoreAttributes(view, member) : writeMember(view, { ...member, content: "" });
      });
    };
    exitCode = (await reportingErrors("cp", around, copy)) || exitCode;
  }
  return exitCode;
};

export const rsync: Tool = async (args, around) => {
  const known = "-a -H -A -X -S --numeric-ids --modify-window --link-dest --size-only --inplace --force";
  const { options, operands } = parseArguments(args, known);
  const [{ view }, [source = "", target = ""]] = [around, operands];
  await view.call(source, (calls, outside) => calls.directory(outside));
  await copyTree(view, { source, target }, async (member, from) => {
    const present = await view.find(member.path);
    const isSame =
      present?.sizeBytes === member.content.length &&
      (options.has("--size-only") || present.mtimeMs === member.mtimeMs);
    if (isSame) return restoreAttributes(view, member);
    if (!options.has("--link-dest")) return writeMember(view, member, () => awaitCopy(around));
    if (present !== undefined) await view.call(member.path, (calls, outside) => calls.unlink(outside));
    await link(view, from, member.path);
  });
};

/** An archive has a line of JSON for each member. Like a real one, it looks whole if it was cut at a member's end. */
export const tar: Tool = async (args, around) => {
  const rest = args.filter((arg) => !ignoredByTar.test(arg));
  const isCreating = rest.shift() === "-c";
  const sources: { readonly view: View; readonly path: string; readonly depthMax: number }[] = [];
  let [{ view }, depthMax, isTolerant] = [around, Infinity, false];
  let file: string | undefined;
  for (let arg = rest.shift(); arg !== undefined; arg = rest.shift()) {
    if (arg === "-C") view = view.at(rest.shift() ?? "");
    else if (arg.startsWith("--directory=")) view = view.at(arg.slice("--directory=".length));
    else if (arg === "-f") file = rest.shift();
    else if (arg === "-b") rest.shift();
    else if (arg.endsWith("-recursion")) depthMax = arg === "--recursion" ? Infinity : 0;
    else if (arg === "--ignore-failed-read") isTolerant = true;
    else if (arg === "-T") {
      const list = rest.shift() ?? "";
      const names = await (list === "-" ? around.stdin.read() : around.view.read(list));
      for (const path of names.split("\0").slice(0, -1)) sources.push({ view, path, depthMax });
    } else if (!arg.startsWith("-")) sources.push({ view, path: arg, depthMax });
    else if (arg !== "--") unmodelled(`tar ${arg}`);
  }
  if (!isCreating) return extract(view, file, around);
  if (file !== undefined) await around.view.write(file, "");
  const print = (line: string) => (file === undefined ? around.stdout(line) : around.view.write(file, line, "a"));
  let hasFailed = false;
  for (const { view, path, depthMax } of sources) {
    const archive = async (): Promise<void> => {
      await view.call(path, (calls, outside) => calls.lstat(outside));
      for await (const [name] of walk(view, path, depthMax)) {
        const member = await readMember(view, name);
        if (member.content !== "") await awaitCopy(around);
        await print(
          `${JSON.stringify({ ...member, content: deflateSync(Buffer.from(member.content, "latin1")).toString("base64") })}\n`,
        );
      }
    };
    hasFailed = (await reportingErrors("tar", around, archive)) !== 0 || hasFailed;
  }
  return hasFailed && !isTolerant ? tarErrorCode : 0;
};

async function extract(view: View, file: string | undefined, around: Surroundings): Promise<number> {
  const input = file === undefined ? around.stdin : new Input(await around.view.read(file));
  const folders: Member[] = [];
  let line = await input.record("\n");
  for (; line.isWhole; line = await input.record("\n")) {
    const stored = JSON.parse(line.text) as Member;
    await writeMember(view, {
      ...stored,
      content: inflateSync(Buffer.from(stored.content, "base64")).toString("latin1"),
    });
    if (stored.type === "d") folders.push(stored);
  }
  for (const folder of folders) await restoreAttributes(view, folder);
  if (line.text === "") return 0;
  await around.stderr("tar: Unexpected EOF in archive\n");
  return tarErrorCode;
}

/** @param copyFile gets each member that is no folder, with its path in the target */
async function copyTree(
  view: View,
  { source, target }: { readonly source: string; readonly target: string },
  copyFile: (member: Member, from: string) => Promise<void>,
): Promise<void> {
  const folders: Member[] = [];
  for await (const [from] of walk(view, source)) {
    const member = { ...(await readMember(view, from)), path: posix.join(target, from.slice(source.length)) };
    await (member.type === "d" ? writeMember(view, member) : copyFile(member, from));
    if (member.type === "d") folders.push(member);
  }
  for (const folder of folders) await restoreAttributes(view, folder);
}

function link(view: View, from: string, to: string): Promise<void> {
  return view.call(to, (calls, outside) => calls.link(view.outside(from), outside));
}
