// Programs that configure the machine's network, and by default interfere with the pods' interfaces or routes.
import { advisory, check, type Check } from "../check.ts";
import type { RunProgram } from "./firewall-checks.ts";

/** They give every new interface a link-local address, and may give it the default route. */
const greedyManagers = [
  {
    unit: "connman",
    file: "/etc/connman/main.conf",
    exclusion: /^\s*NetworkInterfaceBlacklist\s*=.*\bveth/m,
    change: "add veth,cni,triarch to NetworkInterfaceBlacklist in",
  },
  {
    unit: "dhcpcd",
    file: "/etc/dhcpcd.conf",
    exclusion: /^\s*(denyinterfaces\s.*\bveth|allowinterfaces\s)/m,
    change: "add the line `denyinterfaces veth* cni* triarch*` at the top of",
  },
];

/** @returns only findings */
export async function checkNetworkManagers(run: RunProgram): Promise<readonly Check[]> {
  const checks = [...(await checkCloudSetup(run))];
  for (const { unit, file, exclusion, change } of greedyManagers) {
    if ((await run("systemctl", ["is-active", unit])).stdout.trim() !== "active") continue;
    if (exclusion.test((await run("cat", [file])).stdout)) continue;
    const problem = `${unit} would configure the pods' interfaces, which can cut this machine off`;
    checks.push(advisory(check(unit, false, problem, `${change} ${file}, and restart ${unit}`)));
  }
  return checks;
}

async function checkCloudSetup(run: RunProgram): Promise<readonly Check[]> {
  const { stdout } = await run("systemctl", ["is-enabled", "nm-cloud-setup.service", "nm-cloud-setup.timer"]);
  if (!stdout.split("\n").includes("enabled")) return [];
  const problem = "nm-cloud-setup adds a routing table that overrides the routes to pods";
  const remedy = "systemctl disable nm-cloud-setup.service nm-cloud-setup.timer, then reboot";
  return [advisory(check("nm-cloud-setup", false, problem, remedy))];
}
