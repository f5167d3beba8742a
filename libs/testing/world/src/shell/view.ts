// The disk as one command sees it: from its working directory, and in a sandbox only the folders that are bound there.
// Each method is one event, so a command can be killed or lose its power between any two.
import { posix } from "node:path";
import { flagsOf } from "../disk/arguments.ts";
import { fail, ignoring } from "../disk/errors.ts";
import { Directory, type Inode } from "../disk/inode.ts";
import type { SystemCalls } from "../disk/system-calls.ts";
import type { TaskDisk } from "../disk/task-disk.ts";

/** By the path in the sandbox. */
export type Binds = ReadonlyMap<string, string>;

export class View {
  readonly #disk: TaskDisk;
  readonly #cwd: string;
  readonly #binds: Binds | undefined;

  constructor(disk: TaskDisk, cwd: string, binds?: Binds) {
    this.#disk = disk;
    this.#cwd = cwd;
    this.#binds = binds;
  }

  at(folder: string): View {
    return new View(this.#disk, posix.resolve(this.#cwd, folder), this.#binds);
  }

  confinedTo(binds: Binds): View {
    return new View(this.#disk, "/", binds);
  }

  /** The path outside the sandbox. @throws Error ENOENT */
  outside(path: string): string {
    if (path === "") fail("ENOENT", { syscall: "open", path });
    if (this.#binds === undefined) return path.startsWith("/") ? path : `${this.#cwd}/${path}`;
    const absolute = posix.resolve(this.#cwd, path);
    for (const [inside, outside] of this.#binds)
      if (`${absolute}/`.startsWith(`${inside}/`)) return outside + absolute.slice(inside.length);
    return fail("ENOENT", { syscall: "open", path });
  }

  /** @param run gets the path outside the sandbox */
  async call<T>(path: string, run: (calls: SystemCalls, path: string) => T, latency?: "sync"): Promise<T> {
    const outside = this.outside(path);
    return this.#disk.later([outside], () => run(this.#disk.calls, outside), latency);
  }

  /** @returns undefined if it does not exist */
  async find(path: string, call: "stat" | "lstat" = "lstat"): Promise<Inode | undefined> {
    const missing = ["ENOENT", "ENOTDIR"];
    if (ignoring(missing, () => this.outside(path)) === undefined) return undefined;
    return this.call(path, (calls, outside) => ignoring(missing, () => calls[call](outside)));
  }

  async names(folder: string): Promise<readonly string[]> {
    const inode = await this.find(folder, "stat");
    return inode instanceof Directory ? inode.names() : [];
  }

  read(path: string): Promise<string> {
    return this.call(path, (calls, outside) => {
      using file = calls.open(outside, flagsOf("r"));
      return file.readToEnd().toString("latin1");
    });
  }

  write(path: string, data: string, flags: "w" | "a" = "w"): Promise<void> {
    return this.call(path, (calls, outside) => {
      using file = calls.open(outside, flagsOf(flags));
      file.writeAll(Buffer.from(data, "latin1"));
    });
  }
}
