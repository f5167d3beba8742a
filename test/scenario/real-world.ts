// The world of the lab. This process is the machines' router, so it needs a network namespace of its own.
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { assert, systemClock, systemTimers } from "@triarch/base";
import { home, hostPackages, SystemdLab, type Disk, type Software } from "@triarch/lab";
import { systemPlatform } from "@triarch/platform";
import type { Scenario, World } from "@triarch/scenario";
import { portsServing } from "../hosts/port-access.ts";
import { openFirewall } from "../lab/firewalls.ts";
import { HostLab } from "../lab/host-lab.ts";
import { addresses, request, virtualIp } from "./gateway.ts";
import { RealBucket, usesBucket } from "./real-bucket.ts";
import { prepareDisks, RealMachine } from "./real-machine.ts";
import { serveProvider } from "./real-provider.ts";

const providersDir = "/opt/providers";
/** The lab has no NFS, so each machine mounts a folder of its own. */
const installNfsStandIn = `cat > /usr/sbin/mount.nfs <<'END'
#!/bin/sh
mkdir -p "/srv/$1" && exec mount --bind "/srv/$1" "$2"
END
chmod +x /usr/sbin/mount.nfs`;

/** Hollow kubelets leave the engine idle, and the machines of a script do without one. */
export function softwareOf({ topology: { runtime, firewall }, script }: Scenario): Software {
  if (script === undefined) return { runtime: runtime === "hollow" ? "docker" : runtime, firewall };
  return { runtime: runtime === "hollow" ? undefined : runtime, firewall, packages: [...hostPackages, "jq"] };
}

function usesPools({ topology, script }: Scenario): boolean {
  return topology.runtime !== "hollow" && script?.source.includes("triarch volume") === true;
}

function stallsDisks({ rounds, script }: Scenario): boolean {
  if (script !== undefined) return script.source.includes("stalled-disk");
  return rounds.flat().some(({ kind, parameters }) => kind === "stalled-disk" || parameters["by"] === "link-and-disk");
}

export async function createRealWorld(scenario: Scenario, results: string): Promise<World & AsyncDisposable> {
  const { topology } = scenario;
  const lab = await SystemdLab.create({ network: topology.network, isRouter: true });
  const hosts = new HostLab(lab);
  const providers = join(lab.folder, "providers");
  const shared = join(lab.folder, "shared");
  await mkdir(shared);
  const bucket = new RealBucket();
  if (usesBucket(scenario)) await bucket.start(lab);
  const hasLoopDevices = usesPools(scenario);
  // A pool needs a disk, and not tmpfs.
  const canStall = hasLoopDevices || stallsDisks(scenario);
  const prepare = async (disk: Disk): Promise<void> => {
    await prepareDisks(disk, canStall);
    await bucket.storeCredentials(disk);
    await disk.share(providers, providersDir);
    if (scenario.script === undefined) return;
    await disk.share(join(import.meta.dirname, "cases/files"), "/files");
    await disk.share(shared, "/shared", "rw");
  };
  const machines: RealMachine[] = [];
  const unused = addresses();
  return {
    clock: systemClock,
    timers: systemTimers,
    home,
    virtualIp,
    providersDir,
    bucket,
    request: (options) => request(systemPlatform, options),
    portsServing,
    serveProvider: (respond) => serveProvider(providers, respond),
    async addMachine(name, version) {
      const { value: address } = unused.next();
      assert(address !== undefined, "the subnet has an unused address");
      const logsFolder = join(results, name);
      await mkdir(logsFolder);
      const shape = { ...softwareOf(scenario), canStall, hasLoopDevices, prepare };
      const host = await hosts.addHost(name, address, { ...shape, version: "none" });
      const machine = new RealMachine(host, { topology, logsFolder, canStall, packages: hosts.packages });
      machines.push(machine);
      await openFirewall(host, topology.firewall);
      if (scenario.writers.length > 0) await host.run(installNfsStandIn);
      await machine.install(version);
      return machine;
    },
    async [Symbol.asyncDispose]() {
      await using _ending = lab;
      await Promise.all(machines.map((machine) => machine.destroy()));
    },
  };
}
