// Runs a credential plugin: the request is its standard input, and the response its standard output. Its standard error
// is discarded, because nothing tells a diagnostic from a password there.
import { signalGroup } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { ProviderConfig } from "./provider-config.ts";

const outputBytesMax = 1024 * 1024;

/** @returns its output. @throws Error that quotes neither the request nor the output */
export function runPlugin(
  platform: Platform,
  { file, args, env }: Pick<ProviderConfig, "file" | "args" | "env">,
  { request, timeoutMs }: { readonly request: object; readonly timeoutMs: number },
): Promise<string> {
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  // In a process group of its own, so that the programs that a script has started are killed with it.
  const child = platform.programs.spawn(file, args, {
    stdio: ["pipe", "pipe", "ignore"],
    env: { ...platform.process.env, ...Object.fromEntries(env.map(({ name, value }) => [name, value])) },
    detached: true,
  });
  const abandon = (reason: string): void => {
    reject(new Error(reason));
    child.stdout.destroy();
    signalGroup(platform, child.pid, "SIGKILL");
  };
  const timer = platform.timers.after(timeoutMs, () => abandon(`it did not finish within ${timeoutMs / 1000} s`));
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  child.stdout.on("data", (chunk: Buffer) => {
    sizeBytes += chunk.length;
    if (sizeBytes > outputBytesMax) abandon("its output exceeds 1 MiB");
    else chunks.push(chunk);
  });
  child.once("error", (error: NodeJS.ErrnoException) => reject(new Error(`it cannot be started (${error.code})`)));
  child.once("close", (code, signal) => {
    if (code === 0) return resolve(Buffer.concat(chunks).toString());
    const exit = signal === null ? `exited with code ${code}` : `was killed by ${signal}`;
    reject(new Error(`it ${exit}; run it on the node to see its error output`));
  });
  child.stdin.on("error", () => undefined); // It may exit without reading.
  child.stdin.end(`${JSON.stringify(request)}\n`);
  return promise.finally(() => timer.cancel());
}
