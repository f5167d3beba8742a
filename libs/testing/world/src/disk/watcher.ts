import { EventEmitter } from "node:events";
import type { Inode, WatchListener } from "./inode.ts";
import type { Task } from "../time/task.ts";

/** Node's `FSWatcher`. It reports changes of entries and of content. */
export class Watcher extends EventEmitter {
  readonly #stop: () => void;
  #isClosed = false;

  constructor(inode: Inode, task: Task) {
    super();
    const listener: WatchListener = (event, name) => {
      task.after(0, () => this.#isClosed || this.emit("change", event, name));
    };
    inode.watchers.add(listener);
    const withdrawCleanUp = task.onEnd(() => inode.watchers.delete(listener));
    this.#stop = () => {
      inode.watchers.delete(listener);
      withdrawCleanUp();
      task.after(0, () => this.emit("close"));
    };
  }

  close(): void {
    if (!this.#isClosed) this.#stop();
    this.#isClosed = true;
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }
}
