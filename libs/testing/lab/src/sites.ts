// The sites of a lab, each behind a router of its own, and the long links between them.
import { spawn } from "node:child_process";
import { assert, assertDefined } from "@triarch/base";
import type { Cgroup } from "./cgroup.ts";
import { firstLineOf } from "./first-line.ts";
import { networkdFile, publicGateway, type Attachment } from "./networks.ts";
import { Router } from "./router.ts";
import { scriptFile } from "./scripts.ts";
import {
  cutScript,
  machinesMax,
  planSites,
  siteScript,
  uplinkScript,
  withPrefixLength,
  type SitePlan,
  type SiteShape,
} from "./site-plan.ts";

export interface SiteLink {
  readonly between: readonly [string, string];
  readonly roundTripMs?: number;
  /** The round trip varies by up to this in either direction. Packets keep their order. */
  readonly jitterMs?: number;
  /** Of the packets in each direction. */
  readonly lossPercent?: number;
}

export interface SiteTopology {
  readonly sites: readonly SiteShape[];
  /** Two sites without one reach each other at once. */
  readonly links?: readonly SiteLink[];
}

/** A long link's routing tables are numbered from here. */
const firstTable = 1_000;
const tunQueuePackets = 10_000;

export class LabSite {
  /** A program that runs here has `address`, and the site's distance from the others. */
  readonly router: Router;
  readonly #plan: SitePlan;
  readonly #internet: Router;
  #machineCount = 0;

  constructor(plan: SitePlan, { router, internet }: { readonly router: Router; readonly internet: Router }) {
    this.router = router;
    this.#plan = plan;
    this.#internet = internet;
  }

  /** Its router's public one. */
  get address(): string {
    return this.#plan.publicSubnet.router;
  }

  /** The interface of the lab's router that carries all of its traffic with the outside. */
  get uplink(): string {
    return this.#plan.uplink;
  }

  /** Silently, in both directions. Its machines still reach each other. */
  cutOff(): Promise<void> {
    return this.#setCut(true);
  }

  reconnect(): Promise<void> {
    return this.#setCut(false);
  }

  /** Takes the next address. */
  attach(): Attachment {
    const { name, nat, subnet, publicSubnet } = this.#plan;
    const index = this.#machineCount++;
    assert(index < machinesMax, `${name} has at most ${machinesMax} machines`);
    const address = subnet.machine(index);
    return {
      address,
      publicAddress: nat === "home-router" ? publicSubnet.router : publicSubnet.machine(index),
      nameServer: publicGateway,
      files: networkdFile("eth0", `Address=${withPrefixLength(address)}\nGateway=${subnet.router}`),
      units: [],
      router: this.router,
      bridges: { eth0: "lan" },
      portScript: () => "",
    };
  }

  async #setCut(isCut: boolean): Promise<void> {
    await Promise.all([this.#internet.run(cutScript(this.uplink, isCut)), this.router.run(cutScript("uplink", isCut))]);
  }
}

/** They end with the cgroup. @returns them by name */
export async function startSites(
  { sites: shapes, links = [] }: SiteTopology,
  { internet, cgroup }: { readonly internet: Router; readonly cgroup: Cgroup },
): Promise<Map<string, LabSite>> {
  const plans = planSites(shapes);
  const sites = new Map<string, LabSite>();
  for (const plan of plans) {
    const router = await Router.start(cgroup.child(plan.uplink), { script: "true", isHere: false });
    await internet.run(uplinkScript(plan, router.pid));
    await router.run(siteScript(plan));
    sites.set(plan.name, new LabSite(plan, { router, internet }));
  }
  const planOf = (name: string): SitePlan =>
    assertDefined(
      plans.find((plan) => plan.name === name),
      `a site is named ${name}`,
    );
  let table = firstTable;
  for (const link of links) {
    const [first, second] = [planOf(link.between[0]), planOf(link.between[1])];
    await startDelay(internet, link, { from: first, to: second, table: table++ });
    await startDelay(internet, link, { from: second, to: first, table: table++ });
  }
  return sites;
}

/** The packets of one direction take a detour through a tun device. */
async function startDelay(
  internet: Router,
  { roundTripMs = 0, jitterMs = 0, lossPercent = 0 }: SiteLink,
  { from, to, table }: { readonly from: SitePlan; readonly to: SitePlan; readonly table: number },
): Promise<void> {
  assert(jitterMs <= roundTripMs, "the jitter is no longer than the round trip");
  if (roundTripMs === 0 && lossPercent === 0) return;
  const device = `${from.uplink}-${to.uplink}`;
  await internet.run(`ip tuntap add ${device} mode tun
    ip link set ${device} txqueuelen ${tunQueuePackets} up
    ip route add default dev ${device} table ${table}
    ip rule add iif ${from.uplink} to ${to.publicSubnet.range} table ${table}`);
  const delay = [scriptFile("delay"), device, ...[roundTripMs / 2, jitterMs / 2, lossPercent].map(String)];
  // Otherwise the round trip would grow when the machines are busy.
  await firstLineOf(spawn("env", [...internet.enter, "nice", "-n", "-40", ...delay]), `the link ${device}`);
}
