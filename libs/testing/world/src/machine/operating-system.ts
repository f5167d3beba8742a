import type { NetworkInterfaceInfo } from "node:os";
import type { OperatingSystem } from "@triarch/platform";
import type { Computer } from "./computer.ts";
import { systemError } from "./program.ts";

const coreCount = 4;
const memoryBytes = 8 * 2 ** 30;

export function operatingSystemOf(computer: Computer): OperatingSystem {
  const { stack, simulation } = computer;
  const idleCore = () => ({
    model: "simulated",
    speed: 2_000,
    times: { user: 0, nice: 0, sys: 0, irq: 0, idle: simulation.events.nowMs },
  });
  const mac = `02:00:00:00:00:${Number(stack.address.split(".")[3]).toString(16).padStart(2, "0")}`;
  const assigned = (address: string): NetworkInterfaceInfo => {
    const [netmask, length] = address === stack.address ? ["255.255.255.0", 24] : ["255.255.255.255", 32];
    return { address, netmask, mac, family: "IPv4", internal: false, cidr: `${address}/${length}` };
  };
  const loopback: NetworkInterfaceInfo = {
    address: "127.0.0.1",
    netmask: "255.0.0.0",
    mac: "00:00:00:00:00:00",
    family: "IPv4",
    internal: true,
    cidr: "127.0.0.1/8",
  };
  return {
    availableParallelism: () => coreCount,
    cpus: () => Array.from({ length: coreCount }, idleCore),
    totalmem: () => memoryBytes,
    freemem: () => memoryBytes / 2,
    loadavg: () => [0, 0, 0],
    uptime: () => simulation.events.nowMs / 1000,
    hostname: () => computer.name,
    homedir: () => computer.home,
    tmpdir: () => "/tmp",
    networkInterfaces: () => ({ lo: [loopback], eth0: stack.addresses().map(assigned) }),
    getPriority: () => 0,
    setPriority() {
      throw systemError("EACCES", "setpriority");
    },
  };
}
