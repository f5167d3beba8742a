// Prints its flags, then fails or waits for a signal.
import { setTimeout as delay } from "node:timers/promises";
import { systemPlatform as platform } from "@triarch/platform";
import { addLeaderElectionFlags, componentCommand, runComponent, type ComponentFlags } from "../../src/index.ts";

const command = componentCommand({ name: "sample", description: "a sample", healthPort: 0 }, { platform }).option(
  "--fail",
);
await runComponent<ComponentFlags & { fail?: true }>(
  addLeaderElectionFlags(command),
  async (flags, component) => {
    await component.serveHealth([]);
    process.stdout.write(JSON.stringify(flags));
    if (flags.fail) throw new Error("planted failure");
    await delay(60_000, undefined, { signal: component.signal });
  },
  { platform },
);
