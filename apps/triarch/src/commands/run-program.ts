import type { Platform } from "@triarch/platform";
import { programCommand } from "@triarch/supervisor";

/** Runs one of our programs in the foreground until it ends or `signal` aborts. @returns its exit code */
export async function runProgram(
  platform: Platform,
  name: string,
  args: readonly string[],
  signal: AbortSignal,
): Promise<number> {
  const [file, ...first] = programCommand(name);
  const child = platform.programs.spawn(file, [...first, ...args], { stdio: "inherit" });
  signal.addEventListener("abort", () => child.kill("SIGTERM"), { once: true });
  return new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("exit", (code) => resolve(code ?? 1));
  });
}
