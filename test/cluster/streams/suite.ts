// Runs all checks of streams against a cluster whose nodes see this machine's files.
import { setTimeout as delay } from "node:timers/promises";
import type { Test } from "tap";
import { type Checks, commandChecks, requestChecks } from "./checks.ts";
import { openSite } from "./site.ts";

const checkTimeoutMs = 240_000;
/** Spreads the starts of the many kubectl processes. */
const startIntervalMs = 300;

/** @param skipped reasons, by the end of a check's name */
export async function streamsArriveWhole(
  t: Test,
  access: Parameters<typeof openSite>[0],
  skipped: Readonly<Record<string, string>> = {},
): Promise<void> {
  using site = await openSite(access);
  const named = (prefix: string, checks: Checks) =>
    Object.entries(checks).map(([name, check]) => ({ name: prefix + name, check }));
  const checks = [
    ...named("WebSocket: ", commandChecks(site, "websocket")),
    ...named("SPDY: ", commandChecks(site, "spdy")),
    ...named("", requestChecks(site)),
  ];
  await Promise.all(
    checks.map(async ({ name, check }, i) => {
      const skip = Object.entries(skipped).find(([end]) => name.endsWith(end))?.[1];
      if (skip !== undefined) return void t.pass(name, { skip });
      await delay(i * startIntervalMs);
      const overdue = delay(checkTimeoutMs, ["no end", "an end"] as const, { ref: false });
      const [found, wanted] = await Promise.race([check(), overdue]).catch((error: unknown) => [error, "no error"]);
      t.strictSame(found, wanted, name);
    }),
  );
}
