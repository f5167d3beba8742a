// The install guide's three servers with a bucket, which run the applications of shop.ts.
import { existsSync } from "node:fs";
import type { Test } from "tap";
import { needsLab } from "@triarch/lab";
import { postgresHome } from "../addons/operator-installs.ts";
import { GuideReader } from "../docs/guide-reader.ts";
import { tokenIn } from "../docs/install-guide.ts";
import { credentials, withoutSeaweed } from "../recovery/seaweed.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { startBucket } from "./bucket.ts";
import { HostLab } from "./host-lab.ts";
import type { LabHost } from "./lab-host.ts";
import { Recipe } from "./recipe.ts";
import { Shop, shopImages, sqlite } from "./shop.ts";

const programs = [`${postgresHome}/bin/psql`, sqlite, "/usr/bin/restic", "/usr/bin/age"];
export const skip =
  (!programs.every((file) => existsSync(file)) && "needs Debian's postgresql-15, sqlite3, restic and age") ||
  withoutSeaweed ||
  (await needs(needsLab(), needsKubectl()));
/** The lab's machines are containers, where the guide says to omit the watchdog. */
export const HOST_FLAGS = "--worker --allow-faults";
export const confirmed = { input: "y\n", hasTerminal: true };

export interface ShopSite {
  readonly lab: HostLab;
  readonly recipe: Recipe;
  readonly endpoint: string;
  readonly installGuide: GuideReader;
  servers: readonly [LabHost, ...LabHost[]];
}

export async function addServer(
  { recipe, installGuide }: Pick<ShopSite, "recipe" | "installGuide">,
  prefix: string,
  number: number,
): Promise<LabHost> {
  const shape = { canStall: true, hasLoopDevices: true, packages: ["bsdutils"] };
  const host = await recipe.addMachine(`${prefix}${number}`, `192.0.2.1${number}`, shape);
  const values = { ACCESS_KEY: credentials.accessKeyId, SECRET_KEY: credentials.secretAccessKey };
  await installGuide.follow(host, "ACCESS_KEY=", { values });
  return host;
}

export function addServers(site: Parameters<typeof addServer>[0], prefix: string): Promise<ShopSite["servers"]> {
  return Promise.all([addServer(site, prefix, 1), addServer(site, prefix, 2), addServer(site, prefix, 3)]);
}

export async function prepare(t: Test, page: string): Promise<ShopSite> {
  const lab = await HostLab.of(t);
  const recipe = await Recipe.of(lab, page, await shopImages(lab.lab.folder));
  const installGuide = new GuideReader("install.md");
  const [endpoint, servers] = await Promise.all([startBucket(lab.lab), addServers({ recipe, installGuide }, "s")]);
  return { lab, recipe, endpoint, installGuide, servers };
}

export async function install(_t: Test, { servers, installGuide: guide, recipe, endpoint }: ShopSite): Promise<void> {
  const [s1, ...others] = servers;
  for (const server of servers) await guide.follow(server, "HOST_FLAGS=", { values: { HOST_FLAGS } });
  await guide.follow(s1, "--cluster-init");
  const TOKEN = tokenIn(await guide.follow(s1, "token create"));
  await Promise.all(others.map((server) => guide.follow(server, "--join", { values: { TOKEN } })));
  await guide.follow(s1, "recovery-key export");
  await guide.follow(s1, "snapshot schedule", { values: { ENDPOINT: endpoint } });
  await Promise.all(servers.map((server) => recipe.loadImages(server)));
  await new Shop(s1).deploy();
}
