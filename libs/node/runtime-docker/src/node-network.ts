// Host networking for a node that is a network namespace. Docker can put a container only into the engine's namespace or
// into that of another container's first process, so the sandbox's first process enters the node's namespace itself.
import { readlink } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";

const pollsMax = 1_000;
const pollMs = 10;

/** The path of this process's network namespace, or undefined if it is the machine's. */
export async function nodeNamespacePath(): Promise<string | undefined> {
  return (await sharesNamespace(1)) ? undefined : `/proc/${process.pid}/ns/net`;
}

/** @throws Error if the process has not entered this process's network namespace within 10 s */
export async function untilInNodeNamespace(pid: number): Promise<void> {
  for (let poll = 0; poll < pollsMax; poll += 1) {
    if (await sharesNamespace(pid)) return;
    await delay(pollMs);
  }
  throw new Error("the sandbox did not enter the node's network namespace; the pause image needs nsenter");
}

async function sharesNamespace(pid: number): Promise<boolean> {
  return (await readlink(`/proc/${pid}/ns/net`).catch(() => "")) === (await readlink("/proc/self/ns/net"));
}
