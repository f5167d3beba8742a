// The `Files` port: it decides when each operation happens.
import { constants, type PathLike } from "node:fs";
import type { Readable } from "node:stream";
import { assert } from "@triarch/base";
import type { Files } from "@triarch/platform";
import { flagsOf, isData, optionsOf, pathOf, writeOf, type Options, type WriteArguments } from "./arguments.ts";
import { FileHandle, type Chunks } from "./file-handle.ts";
import type { WatchListener } from "./inode.ts";
import { changingOperations, readingOperations } from "./operations.ts";
import { readStream } from "./read-stream.ts";
import type { TaskDisk } from "./task-disk.ts";
import { Watcher } from "./watcher.ts";

export function taskFiles(disk: TaskDisk): Files {
  const reading = readingOperations(disk);
  const changing = changingOperations(disk);
  const later =
    <Given extends unknown[], Result>(operation: (...given: Given) => Result) =>
    (...given: Given): Promise<Result> =>
      disk.later(() => operation(...given));
  const now =
    <Given extends unknown[], Result>(operation: (...given: Given) => Result) =>
    (...given: Given): Result => {
      assert(!disk.task.hasEnded, "a task that has ended does not change the disk");
      return operation(...given);
    };
  const open = (path: PathLike, flags: string | number = "r", mode?: number): number =>
    disk.open(pathOf(path), flagsOf(flags), mode);
  const files: Record<keyof Files, unknown> = {
    access: later(reading.access),
    appendFile: (path: PathLike, data: Chunks, options?: Options) =>
      isData(data) && !(typeof options === "object" && options?.flush === true)
        ? disk.later(() => changing.appendFile(path, data, options))
        : writeInSteps(disk, path, data, options, "a"),
    chmod: later(changing.chmod),
    chown: later(changing.chown),
    copyFile: later(changing.copyFile),
    cp: later(changing.cp),
    link: later(changing.link),
    lstat: later(reading.lstat),
    mkdir: later(changing.mkdir),
    mkdtemp: later(changing.mkdtemp),
    mkdtempDisposable: later((prefix: PathLike, options?: Options) => {
      const path = changing.mkdtemp(prefix, options);
      const remove = later(() => changing.rm(path, { recursive: true, force: true }));
      return { path, remove, [Symbol.asyncDispose]: remove };
    }),
    open: later((...given: Parameters<typeof open>) => new FileHandle(disk, open(...given))),
    opendir: later(reading.opendir),
    readdir: later(reading.readdir),
    readFile: later(reading.readFile),
    readlink: later(reading.readlink),
    realpath: later(reading.realpath),
    rename: later(changing.rename),
    rm: later(changing.rm),
    rmdir: later(changing.rmdir),
    stat: later(reading.stat),
    statfs: later(reading.statfs),
    symlink: later(changing.symlink),
    truncate: later(changing.truncate),
    unlink: later(changing.unlink),
    writeFile: (path: PathLike, data: Chunks, options?: Options) => writeInSteps(disk, path, data, options, "w"),
    accessSync: reading.access,
    appendFileSync: now(changing.appendFile),
    closeSync: now((fd: number) => disk.descriptors.close(fd)),
    createReadStream: (path: PathLike, options?: Options) => streamOf(disk, pathOf(path), options),
    existsSync: reading.exists,
    lstatSync: reading.lstat,
    mkdirSync: now(changing.mkdir),
    openSync: now(open),
    readdirSync: reading.readdir,
    readFileSync: reading.readFile,
    renameSync: now(changing.rename),
    rmSync: now(changing.rm),
    statSync: reading.stat,
    watch(path: PathLike, second?: Options | WatchListener, third?: WatchListener): Watcher {
      if (typeof second !== "function") optionsOf(second, "persistent");
      const listener = typeof second === "function" ? second : third;
      const watcher = new Watcher(disk.calls.stat(pathOf(path), "watch"), disk.task);
      return listener === undefined ? watcher : watcher.on("change", listener);
    },
    writeFileSync: now(changing.writeFile),
    writeSync: now((fd: number, ...given: WriteArguments) => disk.descriptors.write(fd, ...writeOf(...given))),
  };
  return files as Files;
}

/** Opening, each write and the flush are separate events, so a crash can leave the file empty or incomplete. */
async function writeInSteps(
  disk: TaskDisk,
  path: PathLike,
  data: Chunks,
  options: Options,
  defaultFlag: string,
): Promise<void> {
  const { encoding = null, flag = defaultFlag, flush, mode } = optionsOf(options, "encoding", "flag", "flush", "mode");
  const handle = new FileHandle(disk, await disk.later(() => disk.open(pathOf(path), flagsOf(flag), mode)));
  try {
    await handle.writeFile(data, encoding);
    if (flush === true) await handle.sync();
  } finally {
    if (!disk.task.hasEnded) disk.descriptors.close(handle.fd);
  }
}

function streamOf(disk: TaskDisk, path: string, options: Options): Readable {
  let fd: number | undefined;
  const source = {
    file: () => disk.descriptors.get((fd ??= disk.open(path, constants.O_RDONLY)), "read"),
    close: () => disk.later(() => (fd === undefined ? undefined : disk.descriptors.close(fd))),
  };
  return readStream(disk, source, options);
}
