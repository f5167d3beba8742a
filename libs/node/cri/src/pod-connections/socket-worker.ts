// Runs only as a worker thread: see socket-thread.ts.
import { closeSync, openSync } from "node:fs";
import { BoundSocket } from "node:net";
import { parentPort, type Transferable } from "node:worker_threads";
import { assertDefined } from "@triarch/base";

export interface SocketRequest {
  /** The file of a network namespace. */
  readonly namespace: string;
  readonly host: string;
}

export type SocketResult = BoundSocket | Error;

/** CLONE_NEWNET of sched.h. */
const networkNamespaceType = 0x4000_0000;
const signatures = { setns: { arguments: ["i32", "i32"], return: "i32" } } as const;

const parent = assertDefined(parentPort, "socket-worker.ts runs only as a worker thread");
const libc = process.getBuiltinModule("node:ffi").dlopen(null, signatures);
const own = openSync("/proc/thread-self/ns/net", "r");

const enter = (namespace: number): boolean => libc.functions.setns(namespace, networkNamespaceType) === 0;

function bind({ namespace, host }: SocketRequest): BoundSocket {
  const pod = openSync(namespace, "r");
  try {
    if (!enter(pod)) throw new Error("cannot enter the pod's network namespace, which needs CAP_SYS_ADMIN");
    return new BoundSocket({ host });
  } finally {
    // A thread that stayed would keep a deleted pod's namespace alive.
    enter(own);
    closeSync(pod);
  }
}

parent.on("message", (request: SocketRequest) => {
  try {
    const socket = bind(request);
    parent.postMessage(socket, [socket as unknown as Transferable]);
  } catch (error) {
    parent.postMessage(error);
  }
});
