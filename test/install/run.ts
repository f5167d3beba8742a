import { execFile } from "node:child_process";

export interface Result {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

const outputBytesMax = 64 * 2 ** 20;

/** Runs a program to its end. A program that is killed or cannot start has code -1. */
export function attempt(program: string, args: readonly string[], timeoutMs = 0): Promise<Result> {
  return new Promise((resolve) => {
    const child = execFile(
      program,
      args,
      { maxBuffer: outputBytesMax, timeout: timeoutMs },
      (error, stdout, stderr) => {
        const failureCode = typeof error?.code === "number" ? error.code : -1;
        resolve({ code: error === null ? 0 : failureCode, stdout, stderr });
      },
    );
    child.stdin?.end();
  });
}

/** Returns the output of a program that must succeed. */
export async function run(program: string, args: readonly string[], timeoutMs = 0): Promise<string> {
  const { code, stdout, stderr } = await attempt(program, args, timeoutMs);
  if (code !== 0)
    throw new Error(`${program} ${args.join(" ")} exited with ${code}:\n${stdout.slice(-3000)}${stderr.slice(-3000)}`);
  return stdout;
}
