// The world of real processes. This process is the gateway of the machines' subnet, so it needs namespaces of its own.
import { mkdir } from "node:fs/promises";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { assert, systemClock, systemTimers } from "@triarch/base";
import { runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import type { World } from "@triarch/scenario";
import { portsServing } from "../hosts/port-access.ts";
import { addresses, gateway, request, virtualIp } from "./gateway.ts";
import { Packages } from "./packages.ts";
import { startBucket } from "./real-bucket.ts";
import { bridge, RealMachine } from "./real-machine.ts";
import { serveProvider } from "./real-provider.ts";

export async function createRealWorld(folder: string, logsFolder: string): Promise<World & AsyncDisposable> {
  assert(Object.keys(networkInterfaces()).length === 0, "the world has a new network namespace");
  // Without an address of its own, a bridge changes it whenever a machine comes or goes.
  const network = `ip link set lo up; ip link add ${bridge} address 02:00:00:00:00:01 type bridge
    ip address add ${gateway}/24 dev ${bridge}; ip link set ${bridge} up`;
  await runCommand("sh", ["-ec", network]);
  const home = join(folder, "home");
  await mkdir(home);
  const providersDir = join(folder, "providers");
  const packages = new Packages(join(folder, "packages"));
  const [bucket] = await Promise.all([startBucket(join(folder, "bucket")), packages.prefixOf("current")]);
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
    serveProvider: (respond) => serveProvider(providersDir, respond),
    async addMachine(name, version) {
      const { value: address } = unused.next();
      assert(address !== undefined, "the subnet has an unused address");
      const machine = await RealMachine.create({
        name,
        address,
        home,
        packages,
        folder: join(folder, name),
        logsFolder: join(logsFolder, name),
      });
      machines.push(machine);
      await machine.install(version);
      return machine;
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(machines.map((machine) => machine.destroy()));
    },
  };
}
