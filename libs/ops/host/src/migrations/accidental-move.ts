// Releases up to 0.4.0 moved a host to the default route's address when its own was gone for five seconds.
import type { HostSpec } from "@triarch/host-files";
import type { Platform } from "@triarch/platform";
import { deviceOf } from "../network/address-candidates.ts";
import { advisory, check, type Check } from "../checks/check.ts";
import { systemUnitDir, unitName } from "../systemd/systemd-unit.ts";

interface Machine {
  readonly os: Pick<Platform["os"], "networkInterfaces">;
  readonly files: Pick<Platform["files"], "existsSync">;
}

/** The evidence for such a move is that the address which the host left is back, on another interface. */
export function checkAccidentalMove(
  { role, address, addressHistory, settings }: Pick<HostSpec, "role" | "address" | "addressHistory" | "settings">,
  { os, files }: Machine,
): Check[] {
  if (addressHistory === undefined || addressHistory.former.length === 0 || addressHistory.isIntended === true)
    return [];
  const network = { interfaces: os.networkInterfaces() };
  const isElsewhere = (former: string): boolean =>
    ![undefined, deviceOf(network, address)].includes(deviceOf(network, former));
  const left = addressHistory.former.find(isElsewhere);
  if (left === undefined) return [];
  const flag = settings["bind-address"] === address ? "--bind-address" : "--advertise-address";
  const problem = `an earlier version moved this host from ${left} to ${address}, and ${left} is back`;
  const wayBack = files.existsSync(`${systemUnitDir}/${unitName(role)}`)
    ? `run \`triarch service install ${role} ${flag} ${left}\` on it`
    : `stop it, and start it once with \`triarch ${role} ${flag} ${left}\``;
  const remedy = `${wayBack}, or with ${address} to stay there`;
  return [advisory(check("moved address", false, problem, remedy))];
}
