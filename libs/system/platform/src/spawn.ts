import type { ChildProcess, spawn } from "node:child_process";
import { PassThrough } from "node:stream";

/**
 * Node's `spawn`. Without a file descriptor left, that returns a child whose streams are missing despite its type, so a
 * caller would throw before it listens for the "error" that follows. Here the child has empty streams, as a missing program's.
 */
export const spawnProgram = ((...args: Parameters<typeof spawn>): ChildProcess => {
  const child = process.getBuiltinModule("node:child_process").spawn(...args);
  if (Object.hasOwn(child, "stdio")) return child;
  const [stdin, stdout, stderr] = [new PassThrough().resume(), new PassThrough().end(), new PassThrough().end()];
  return Object.assign(child, { stdin, stdout, stderr, stdio: [stdin, stdout, stderr] });
}) as typeof spawn;
