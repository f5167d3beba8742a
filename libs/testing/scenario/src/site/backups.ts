// Setting the backup policy, and getting at the backups that `status` names.
import { assertDefined } from "@triarch/base";
import { expect } from "../violation.ts";
import type { Host } from "./host.ts";
import type { Policy, Site } from "./site.ts";
import { claimIn, type Claim } from "./status.ts";

export function directoryOf({ world }: Site, { to }: Policy): string {
  return `${world.home}/${to === "disk" ? "backup/triarch" : "data/snapshots"}`;
}

/** The arguments of the command that sets the whole policy on this server. */
export async function scheduleCommand(site: Site, server: Host, policy: Policy): Promise<string[]> {
  const { bucket } = site.world;
  const { keys } = site.model;
  if (policy.encrypted && !keys.has("schedule")) {
    const file = site.newName("key");
    await server.query("snapshot", "keygen", file);
    keys.set("schedule", await server.machine.read(file));
  }
  const protection = policy.encrypted ? await keyFlags(site, server, "schedule") : ["--no-encryption"];
  const upload = policy.to === "bucket" ? [`--s3-url=${bucket.url}`, ...bucket.flags] : ["--no-s3"];
  const directory = `--directory=${directoryOf(site, policy)}`;
  return [
    "snapshot",
    "schedule",
    "--continuous",
    `--every=${policy.every}`,
    `--keep=${policy.keep}`,
    directory,
    ...protection,
    ...upload,
  ];
}

/** @throws Error if `status` calls nothing restorable */
export async function readClaim(site: Site): Promise<Claim> {
  const text = await site.server.query("status");
  const claim = claimIn(text);
  expect(claim !== undefined, `status calls nothing restorable: ${text.slice(text.indexOf("snapshots:"))}`);
  return claim;
}

export function awaitClaim(site: Site): Promise<Claim> {
  return site.time.until(60, () => readClaim(site));
}

/** Brings the named files and key to the host, and nothing else. @returns the source and its flags */
export async function fetchBackups(site: Site, host: Host, claim: Claim): Promise<string[]> {
  const { location, server, key, history } = claim;
  const flags = key === undefined ? [] : await keyFlags(site, host, key);
  if (history !== undefined) flags.push(`--history=${history}`);
  if (server === undefined) return [location, ...site.world.bucket.flags, ...flags];
  if (server === host.name) return [location, ...flags];
  await host.machine.remove("fetched");
  await site.named(server).machine.copyTo(location, host.machine, "fetched");
  return ["fetched", ...flags];
}

async function keyFlags({ model }: Site, { machine }: Host, key: "recovery" | "schedule"): Promise<string[]> {
  await machine.write(`${key}.key`, assertDefined(model.keys.get(key), `the operator has the ${key} key`));
  return [`--key-file=${key}.key`];
}
