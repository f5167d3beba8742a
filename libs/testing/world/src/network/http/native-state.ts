// Node's HTTP parsers and HTTP/2 streams are roots for the garbage collector until they are closed, and the sockets of
// an ended task never close.
import type { EventEmitter } from "node:events";
import type { IncomingMessage } from "node:http";
import type { Task } from "../../time/task.ts";

/** Node's internal property of a socket or a request that is being parsed. */
export interface WithParser {
  readonly parser?: {
    readonly incoming: IncomingMessage | null;
    close(): void;
  } | null;
}

/** Calls `release` if the task ends before `owner` closes. That has its own event, because a parser may be running. */
export function releaseAfterEnd(task: Task, owner: EventEmitter, release: () => void): void {
  const { simulation } = task;
  const withdraw = task.onEnd(() =>
    simulation.events.add(0, () => {
      simulation.current = task;
      release();
    }),
  );
  owner.once("close", withdraw);
}

export function releaseParserAfterEnd(task: Task, owner: EventEmitter): void {
  releaseAfterEnd(task, owner, () => (owner as WithParser).parser?.close());
}
