// Gives one process a wrong wall clock with libfaketime. The machine's clock and the monotonic one stay as they are.
// The library is preloaded, so the process restarts gracefully when the fault begins and when it ends.
import { globSync } from "node:fs";
import type { SupervisorClient } from "../control/supervisor-client.ts";

export function faketimeLibrary(): string | undefined {
  return globSync(["/usr/lib/*/faketime/libfaketimeMT.so.1", "/usr/lib{,64}/{lib,}faketime/libfaketimeMT.so.1"])[0];
}

export async function skewClock(
  supervisor: SupervisorClient,
  { name, offsetMs }: { readonly name: string; readonly offsetMs: number },
  undo: AsyncDisposableStack,
): Promise<void> {
  const env = faketimeEnvironment(offsetMs);
  undo.defer(() => supervisor.restart(name, {}));
  await supervisor.restart(name, env);
}

export function faketimeEnvironment(offsetMs: number): Record<string, string> {
  const library = faketimeLibrary();
  if (library === undefined) throw new Error("libfaketime is not installed");
  const seconds = Math.round(offsetMs / 1000);
  return {
    LD_PRELOAD: library,
    FAKETIME: seconds < 0 ? String(seconds) : `+${seconds}`,
    FAKETIME_DONT_FAKE_MONOTONIC: "1",
    FAKETIME_FORCE_MONOTONIC_FIX: "0",
    NO_FAKE_STAT: "1",
  };
}
