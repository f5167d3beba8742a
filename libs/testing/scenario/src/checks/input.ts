// Promise 11. That nothing has changed is checked after the round, like any other.
import { lastLines, type Host } from "../site/host.ts";
import { demand, expect } from "../violation.ts";

export async function checkRejected(host: Host, args: readonly string[]): Promise<void> {
  const { exitCode = 0, output } = await host.attempt(args);
  expect(exitCode < 128, "the command was killed");
  const isClear = exitCode !== 0 && /^error: /m.test(output) && !/^\s+at /m.test(output);
  demand(isClear, "input", `\`triarch ${args.join(" ")}\` exited with ${exitCode}: ${lastLines(output)}`);
}
