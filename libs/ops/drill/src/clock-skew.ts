// The scenario `clock-skew`: one server's processes run with a wall clock that is ahead, and its server then leads.
import { setTimeout as delay } from "node:timers/promises";
import type { Drill, ElectedComponent, Scenario } from "./scenario.ts";

/** Longer than a Lease and a node's grace period. Shorter than the leeway of a token, so those it issues stay usable. */
export const skewMs = 45_000;
/** A candidate that trusted its clock would take a Lease at its first attempts. */
const observationMs = 6_000;
const components: readonly ElectedComponent[] = ["scheduler", "controller-manager"];

export const clockSkew: Scenario = {
  name: "clock-skew",
  description: "set one server's clock 45 s ahead and make it lead; no Lease may change hands",
  needs: ["three servers", "faketime"],
  run: async (drill) => {
    const busy = [await drill.serverOf("scheduler"), await drill.serverOf("controller-manager")];
    const followers = drill.servers.filter((server) => server !== drill.leader);
    const server = followers.find((follower) => !busy.includes(follower)) ?? drill.follower;
    await drill.skewClock(server, skewMs);
    const before = await holders(drill);
    await drill.moveLeader(server);
    await delay(observationMs, undefined, { signal: drill.signal });
    const after = await holders(drill);
    if (after !== before) throw new Error(`the Leases went from ${before} to ${after}`);
  },
};

async function holders(drill: Drill): Promise<string> {
  return (await Promise.all(components.map((component) => drill.holderOf(component)))).join(" and ");
}
