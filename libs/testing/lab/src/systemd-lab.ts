// The systemd back end: whole machines, on any of the networks. They end with this process.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp } from "node:fs/promises";
import { basename, join } from "node:path";
import { assert, assertDefined } from "@triarch/base";
import { hasCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { Cgroup, ownCgroupFolder } from "./cgroup.ts";
import { Disk } from "./disk.ts";
import { imageWith, type Software } from "./images.ts";
import { Lab } from "./lab.ts";
import { attachmentTo, routerScript, type Attachment, type Network } from "./networks.ts";
import { Router } from "./router.ts";
import { scriptFile } from "./scripts.ts";
import { internetScript } from "./site-plan.ts";
import { startSites, type LabSite, type SiteTopology } from "./sites.ts";
import { SystemdMachine } from "./systemd-machine.ts";

export type LabOptions = ({ readonly network?: Network } | ({ readonly network: "sites" } & SiteTopology)) & {
  /** This process reaches the machines itself. It must have a new network namespace. */
  readonly isRouter?: boolean;
};

/** An address of the network, or on the network `sites`, the site that assigns one. */
export type Location = { readonly address: string } | { readonly site: string };

export interface MachineShape extends Software {
  readonly name: string;
  /** `disk.stall` also covers the root file system. */
  readonly canStall?: boolean;
  /** It has a few of its own, so its volumes are in a pool. That takes gigabytes of a disk without a size. */
  readonly hasLoopDevices?: boolean;
  /** Runs before the first boot. */
  readonly prepare?: (disk: Disk) => Promise<void>;
}

/** The tunnel of the network `vpn` has to pass, as its installer would arrange. */
const tunnelRules = {
  none: "",
  ufw: "ufw allow 4789/udp",
  firewalld: "firewall-cmd --add-port=4789/udp; firewall-cmd --runtime-to-permanent",
};

/** @returns false, or the reason why a test with a systemd lab is skipped */
export async function needsLab(): Promise<string | false> {
  if (process.platform !== "linux" || process.getuid?.() !== 0) return "the lab needs root on Linux";
  if (ownCgroupFolder() === undefined) return "the lab needs a writable cgroup2 mount";
  for (const program of ["mmdebstrap", "rsync", "ip", "nft", "dpkg-deb"])
    if (!(await hasCommand(program, { platform }))) return `the lab needs ${program}`;
  return false;
}

interface LabParts {
  readonly router: Router;
  readonly network: Network | "sites";
  readonly sites: ReadonlyMap<string, LabSite>;
  readonly folder: string;
  readonly cgroup: Cgroup;
  readonly destroy: () => Promise<void>;
}

export class SystemdLab extends Lab<MachineShape & Location, SystemdMachine> {
  readonly router: Router;
  readonly folder: string;
  readonly #destroy: () => Promise<void>;
  readonly #cgroup: Cgroup;
  readonly #network: Network | "sites";
  readonly #sites: ReadonlyMap<string, LabSite>;
  #count = 0;

  private constructor({ router, network, sites, folder, cgroup, destroy }: LabParts) {
    super();
    this.#network = network;
    this.#sites = sites;
    this.router = router;
    this.folder = folder;
    this.#cgroup = cgroup;
    this.#destroy = destroy;
  }

  static async create(options: LabOptions = {}): Promise<SystemdLab> {
    const { network = "subnet", isRouter = false } = options;
    // /tmp may be in memory.
    const folder = await mkdtemp("/var/tmp/triarch-lab-");
    const cgroup = new Cgroup(assertDefined(ownCgroupFolder(), "cgroup2 is mounted")).child(basename(folder));
    await cgroup.create();
    const destroy = startCleaner(cgroup, folder);
    try {
      const script = network === "sites" ? internetScript : routerScript(network);
      const router = await Router.start(cgroup.child("router"), { script, isHere: isRouter });
      const topology = options.network === "sites" ? options : { sites: [] };
      const sites = await startSites(topology, { internet: router, cgroup });
      return new SystemdLab({ router, network, sites, folder, cgroup, destroy });
    } catch (error) {
      await destroy();
      throw error;
    }
  }

  site(name: string): LabSite {
    return assertDefined(this.#sites.get(name), `a site is named ${name}`);
  }

  /** @returns it when it has booted */
  async addMachine(shape: MachineShape & Location): Promise<SystemdMachine> {
    const { name, canStall, hasLoopDevices, prepare, ...software } = shape;
    const { router } = this;
    const number = ++this.#count;
    const identity = { name, number, attachment: this.#attach(shape, number) };
    const id = `${identity.number}-${name}`;
    const disk = new Disk(router, { folder: join(this.folder, id), image: await imageWith(software) });
    if (canStall === true) await disk.makeStallable();
    await disk.format(identity);
    if (hasLoopDevices === true) await disk.addLoopDevices();
    await prepare?.(disk);
    const machine = new SystemdMachine(identity, { router, disk, cgroup: this.#cgroup.child(id) });
    this.machines.push(machine);
    await machine.powerOn();
    if (this.#network === "vpn") await machine.run(tunnelRules[software.firewall ?? "none"]);
    return machine;
  }

  destroy(): Promise<void> {
    return this.#destroy();
  }

  #attach(location: Location, machineNumber: number): Attachment {
    if ("site" in location) return this.site(location.site).attach();
    const network = this.#network;
    assert(network !== "sites", "a machine on the network `sites` names its site");
    return attachmentTo(this.router, { network, address: location.address, machineNumber });
  }
}

/** It has its own session and environment, so that it outlives whatever kills the test. @returns what sets it off */
function startCleaner(cgroup: Cgroup, folder: string): () => Promise<void> {
  const cleaner = spawn(scriptFile("clean-up"), [cgroup.folder, folder], {
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
    env: { PATH: process.env["PATH"] },
  });
  const ended = once(cleaner, "exit");
  return async () => {
    cleaner.stdin.end();
    await ended;
    assert(cleaner.exitCode === 0, `${cgroup.folder} and ${folder} are removed`);
  };
}
