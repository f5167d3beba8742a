// Runs `triarch` commands one after another, from the bundle, which it loads once. Each request is a line of JSON on
// descriptor 3, and each result a line on stdout. A command has ended when the event loop is empty, as in its own process.
import { once } from "node:events";
import { Socket } from "node:net";
import { createInterface } from "node:readline";
import { format } from "node:util";
import type { CommandResult } from "@triarch/machine";
import { systemPlatform, type Platform } from "@triarch/platform";
import { ensureBuilt } from "../../../tools/build/freshness.js";

ensureBuilt();
const bundled = import.meta.resolve("../../../dist/command-line.js");
const { main } = (await import(bundled)) as { main: (platform: Platform) => Promise<void> };
const respond = process.stdout.write.bind(process.stdout);
const [node = "", script = ""] = process.argv;

async function run(args: readonly string[]): Promise<CommandResult> {
  const output = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const) {
    process[name].write = (text: string | Uint8Array): boolean => {
      output[name] += Buffer.from(text).toString();
      return true;
    };
  }
  const console = {
    log: (...values: unknown[]) => process.stdout.write(`${format(...values)}\n`),
    error: (...values: unknown[]) => process.stderr.write(`${format(...values)}\n`),
  };
  process.argv = [node, script, ...args];
  process.exitCode = 0;
  // Connections and other state of a process belong to its platform, so no command sees those of an earlier one.
  await main({ ...systemPlatform, console });
  await once(process, "beforeExit");
  return { exitCode: process.exitCode, ...output };
}

const requests = new Socket({ fd: 3, writable: false });
for await (const line of createInterface({ input: requests })) {
  requests.unref();
  const result = await run(JSON.parse(line) as string[]);
  requests.ref();
  respond(`${JSON.stringify(result)}\n`);
}
