import type { Task } from "../time/task.ts";
import type { NetworkStack } from "./lan.ts";

/**
 * Called before a Unix socket is bound, to create its file. An error that it throws becomes the server's.
 * If it returns a function, `server.close()` calls that to remove the file.
 */
export type OnUnixBind = (path: string) => (() => void) | void;

/** The machine, as one of its tasks sees it. */
export interface Host {
  readonly stack: NetworkStack;
  readonly task: Task;
  readonly wallMs: () => number;
  readonly onUnixBind: OnUnixBind | undefined;
}
