// The functions of `Files` that finish in one step, with Node's arguments.
import { constants, type PathLike } from "node:fs";
import { basename, dirname, join } from "node:path";
import { bytesOf, decoded, flagsOf, optionsOf, pathOf, type Data, type Options } from "./arguments.ts";
import { copyFile, copyTree } from "./copy.ts";
import { fail, ignoring } from "./errors.ts";
import { Directory, type Inode } from "./inode.ts";
import { direntOf, statsOf, volumeStatsOf } from "./stats.ts";
import type { TaskDisk } from "./task-disk.ts";
import { entriesOf, makeDirectories, remove } from "./trees.ts";

const suffixCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

export function readingOperations({ calls }: TaskDisk) {
  const stats = (find: () => Inode, options: Options): object | undefined => {
    const { bigint, throwIfNoEntry } = optionsOf(options, "bigint", "throwIfNoEntry");
    return ignoring(throwIfNoEntry === false ? ["ENOENT", "ENOTDIR"] : [], () => statsOf(find(), bigint));
  };
  return {
    access: (path: PathLike, mode = constants.F_OK): void => {
      const inode = calls.stat(pathOf(path), "access");
      const isExecutable = inode instanceof Directory || (inode.attributes.permissions & 0o111) !== 0;
      if (mode & constants.X_OK && !isExecutable) fail("EACCES", { syscall: "access", path: pathOf(path) });
    },
    exists: (path: PathLike): boolean =>
      ignoring(["ENOENT", "ENOTDIR", "ELOOP", "ENAMETOOLONG"], () => calls.stat(pathOf(path))) !== undefined,
    stat: (path: PathLike, options?: Options) => stats(() => calls.stat(pathOf(path)), options),
    lstat: (path: PathLike, options?: Options) => stats(() => calls.lstat(pathOf(path)), options),
    statfs: (path: PathLike, options?: Options): object => {
      optionsOf(options);
      return volumeStatsOf(calls.stat(pathOf(path), "statfs").volume);
    },
    readdir: (path: PathLike, options?: Options): unknown[] => {
      const { recursive = false, withFileTypes } = optionsOf(options, "recursive", "withFileTypes");
      const directory = pathOf(path);
      return Array.from(entriesOf(calls.directory(directory), recursive), ([name, inode]) => {
        if (withFileTypes !== true) return name;
        return direntOf(inode, basename(name), name.includes("/") ? join(directory, dirname(name)) : directory);
      });
    },
    opendir: (path: PathLike, options?: Options): object => {
      optionsOf(options);
      const entries = [...entriesOf(calls.directory(pathOf(path), "opendir"), false)];
      return openDirectory(
        pathOf(path),
        entries.map(([name, inode]) => direntOf(inode, name, pathOf(path))),
      );
    },
    readFile: (path: PathLike, options?: Options): Buffer | string => {
      using file = calls.open(pathOf(path), constants.O_RDONLY);
      if (file.inode instanceof Directory) fail("EISDIR", { syscall: "read" });
      return decoded(file.readToEnd(), optionsOf(options, "encoding").encoding);
    },
    readlink: (path: PathLike, options?: Options): string => {
      optionsOf(options);
      return calls.readlink(pathOf(path));
    },
    realpath: (path: PathLike, options?: Options): string => {
      optionsOf(options);
      return calls.find(pathOf(path), "follow", { syscall: "realpath", path: pathOf(path) }).realPath;
    },
  };
}

export function changingOperations({ calls, task }: TaskDisk) {
  const at = (path: PathLike) => ({ calls, path: pathOf(path) });
  const write =
    (defaultFlag: string) =>
    (path: PathLike, data: Data, options?: Options): void => {
      const { encoding, flag = defaultFlag, flush, mode } = optionsOf(options, "encoding", "flag", "flush", "mode");
      const bytes = bytesOf(data, encoding);
      using file = calls.open(pathOf(path), flagsOf(flag), mode);
      file.writeAll(bytes);
      if (flush === true) file.sync();
    };
  return {
    writeFile: write("w"),
    appendFile: write("a"),
    chmod: (path: PathLike, mode: number) =>
      calls.stat(pathOf(path), "chmod").setAttributes({ permissions: mode & 0o7777 }),
    chown: (path: PathLike, uid: number, gid: number) =>
      calls
        .stat(pathOf(path), "chown")
        .setAttributes({ ...(uid === -1 ? {} : { uid }), ...(gid === -1 ? {} : { gid }) }),
    copyFile: (from: PathLike, to: PathLike, mode?: number) => copyFile(at(from), at(to), mode),
    cp: (from: PathLike, to: PathLike, options?: Options) =>
      copyTree(at(from), at(to), optionsOf(options, "dereference", "filter", "mode", "recursive")),
    link: (from: PathLike, to: PathLike) => calls.link(pathOf(from), pathOf(to)),
    symlink: (target: PathLike, path: PathLike) => calls.symlink(pathOf(target), pathOf(path)),
    rename: (from: PathLike, to: PathLike) => calls.rename(pathOf(from), pathOf(to)),
    unlink: (path: PathLike) => calls.unlink(pathOf(path)),
    rm: (path: PathLike, options?: Options) => remove(calls, pathOf(path), optionsOf(options, "force", "recursive")),
    rmdir: (path: PathLike, options?: Options): void => {
      optionsOf(options);
      calls.rmdir(pathOf(path));
    },
    mkdir: (path: PathLike, options?: Options): string | void => {
      const { mode, recursive } = optionsOf(options, "mode", "recursive");
      return recursive === true ? makeDirectories(calls, pathOf(path), mode) : calls.mkdir(pathOf(path), mode);
    },
    mkdtemp: (prefix: PathLike, options?: Options): string => {
      optionsOf(options);
      const suffix = Array.from(
        { length: 6 },
        () => suffixCharacters[task.simulation.rng.int(suffixCharacters.length)],
      );
      const path = pathOf(prefix) + suffix.join("");
      calls.mkdir(path, 0o700, { syscall: "mkdtemp", path: `${pathOf(prefix)}XXXXXX` });
      return path;
    },
    truncate: (path: PathLike, sizeBytes = 0): void => {
      using file = calls.open(pathOf(path), constants.O_RDWR);
      file.truncate(sizeBytes);
    },
  };
}

/** Node's `Dir`, with its entries read in advance. */
function openDirectory(path: string, entries: object[]): object {
  const close = async (): Promise<void> => void entries.splice(0);
  return {
    path,
    read: async () => entries.shift() ?? null,
    close,
    [Symbol.asyncDispose]: close,
    async *[Symbol.asyncIterator]() {
      yield* entries.splice(0);
    },
  };
}
