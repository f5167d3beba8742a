// The actions that break something.
import { expect } from "../violation.ts";
import type { Stage } from "./stage.ts";
import { oneOf, onEach, type Act } from "./words.ts";

const faults = [
  "power-cut",
  "hang",
  "partition",
  "full-disk",
  "unmounted-disk",
  "hung-runtime",
  "stalled-disk",
] as const;

async function repair({ faults }: Stage, name: string): Promise<void> {
  const undo = faults.get(name);
  expect(undo !== undefined, `${name} has no fault`);
  faults.delete(name);
  await undo();
}

export const faultActions: Readonly<Record<string, Act>> = {
  kill: onEach((host) => host.kill()),

  destroy: onEach(async (host, _words, { site }) => {
    site.hosts.delete(host);
    await host.machine.destroy();
  }),

  inject: onEach(async (host, [word], stage) => {
    expect(!stage.faults.has(host.name), `${host.name} already has a fault; repair it first`);
    const kind = oneOf(word, faults);
    stage.site.impaired.add(host);
    stage.faults.set(host.name, await host.inject(kind === "stalled-disk" ? { kind, path: "data" } : { kind }));
  }),

  repair: onEach(async (host, _words, stage) => {
    await repair(stage, host.name);
    stage.site.impaired.delete(host);
  }),

  async bucket(stage, [state]) {
    if (oneOf(state, ["off", "on"]) === "on") await repair(stage, "bucket");
    else stage.faults.set("bucket", stage.site.world.bucket.interrupt());
  },
};
