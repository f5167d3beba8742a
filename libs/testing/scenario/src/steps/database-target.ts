// What the steps that move or promote a database share.
import { assertDefined } from "@triarch/base";
import type { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { expect } from "../violation.ts";
import { claimsOf, hostRunning, standbyOf } from "../workload/databases.ts";
import type { Undo } from "../world.ts";
import type { Context } from "./step-kind.ts";

/** In the order of their lines. A scenario with fewer databases counts round. */
export const databaseNumbers = [1, 2, 3] as const;
/** Short beside every stage of a copy. */
const stagePollSeconds = 0.05;
const locateSeconds = 60;

export interface Target {
  readonly name: string;
  readonly holder: Host;
  readonly standby: Host;
  /** Of its first claim. */
  readonly volume: string;
}

/** @returns undefined if another step keeps it from running with a whole standby */
export async function targetOf(site: Site, number: number): Promise<Target | undefined> {
  const names = [...site.databases.keys()];
  const name = assertDefined(names[(number - 1) % names.length], "the scenario has a line `database`");
  const locate = async (): Promise<Target> => {
    const { host: standby, volume } = await standbyOf(site, claimsOf(site, name)[0] ?? "");
    const holder = await hostRunning(site, name);
    expect(holder !== undefined && holder !== standby, `${name} does not run`);
    site.say(`${name} runs on ${holder.name}, and has its standby on ${standby.name}`);
    return { name, holder, standby, volume };
  };
  return site.time.until(locateSeconds, locate).catch((error: Error) => void site.say(`skipped: ${error.message}`));
}

/** @returns whether it has come about in time */
export async function awaitStage(site: Site, seconds: number, holds: () => Promise<boolean>): Promise<boolean> {
  for (const until = site.time.seconds + seconds; site.time.seconds < until; await site.time.sleep(stagePollSeconds))
    if (await holds()) return true;
  return false;
}

/** @throws Error unless the database runs on another host */
export async function expectElsewhere(site: Site, { name, holder }: Pick<Target, "name" | "holder">): Promise<void> {
  const host = await hostRunning(site, name);
  expect(host !== undefined && host !== holder, `${name} runs on no other node than ${holder.name}`);
}

/** All at one moment. @returns the function that ends it, and starts their services */
export async function strike(
  { site, cloud, others, allowOutage }: Context,
  hosts: readonly Host[],
  by: "power-cut" | "partition" | "kill",
): Promise<Undo> {
  for (const host of hosts) site.impaired.add(host);
  const serverCount = [...site.impaired].filter(({ role }) => role === "server").length;
  if (serverCount > 0 && serverCount + others.length > 1) allowOutage();
  site.say(`${by}: ${hosts.map(({ name }) => name).join(" ")}`);
  const undos = await Promise.all(hosts.map((host) => (by === "kill" ? host.kill() : host.inject({ kind: by }))));
  return async () => {
    for (const undo of undos) await undo?.();
    for (const host of hosts) site.impaired.delete(host);
    for (const host of hosts) cloud.boot(host);
  };
}
