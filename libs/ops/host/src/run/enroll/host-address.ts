// What the flags of a start say about a host's address.
import { isBehindRouter } from "@triarch/apimachinery";
import { usesWireGuard, type HostSpec } from "@triarch/host-files";
import { setting, typedSettings, type Settings } from "@triarch/plans";
import { usageError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { newRouterAgentAddress } from "../../join/join-site.ts";
import { sourceAddressTowards } from "../../join/source-address.ts";
import { addressTowards } from "../../network/address-candidates.ts";
import { detectAddress, isOwnAddress, readNetworkState } from "../../checks/checks.ts";

export interface AddressRequest {
  /** Where the host is to move. */
  readonly requested: string | undefined;
  /** A flag names the current address. */
  readonly isConfirmed: boolean;
}

export function givenAddress(settings: Settings): string | undefined {
  const { advertiseAddress, bindAddress } = typedSettings(settings);
  return [advertiseAddress, bindAddress].find((ip) => ![undefined, "0.0.0.0", "::"].includes(ip));
}

/** The default route may lead elsewhere than to the cluster, as with a VPN or a private network. */
export async function joiningAddress(platform: Platform, apiUrl: string): Promise<string> {
  const source = await sourceAddressTowards(platform, apiUrl);
  const towards = source === undefined ? undefined : addressTowards(await readNetworkState(platform), source);
  return towards ?? detectAddress(platform);
}

/**
 * A new address is not a setting but a move: the setting names the current address, which marks it as chosen, and
 * follows the move. A configuration file may still name an address that the host has left.
 *
 * @throws OperationError "usage" for a new `--bind-address` that this machine does not have
 */
export async function withoutAddress(
  platform: Platform,
  spec: Pick<HostSpec, "address" | "addressHistory" | "settings">,
  settings: Settings,
): Promise<AddressRequest & { readonly given: Settings }> {
  const isLeft = async (address: string) =>
    spec.addressHistory?.former.includes(address) === true && !(await isOwnAddress(platform, address));
  const { "advertise-address": advertised, "bind-address": bind, ...others } = settings;
  const address = setting(settings, "advertise-address");
  const rest = advertised === undefined ? others : { ...others, "advertise-address": address && spec.address };
  const given = bind === undefined || (await isLeft(String(bind))) ? rest : { ...rest, "bind-address": bind };
  const wanted = address || (await addressOfNewBind(platform, spec, given));
  const requested = wanted === undefined || wanted === spec.address || (await isLeft(wanted)) ? undefined : wanted;
  return { given, requested, isConfirmed: givenAddress(settings) === spec.address };
}

/**
 * An agent that has joined with the address of its interface moves to one in the tunnel, and keeps its Node and volumes.
 * @returns the host with that move requested, if `given` asks for it
 * @throws OperationError "usage" if the agent does not use WireGuard
 */
export function movedBehindRouter(platform: Platform, spec: HostSpec, given: Settings): HostSpec {
  if (spec.role !== "agent" || !typedSettings(given).behindRouter || isBehindRouter(spec)) return spec;
  if (typedSettings(spec.settings).behindRouter) return spec; // The move is already requested.
  if (!usesWireGuard(spec.settings))
    throw usageError(
      "--behind-router needs pod-routing wireguard, which this agent has not applied",
      "run `triarch config set pod-routing wireguard` on a server, and let the agent run without the flag until it has; nothing was changed",
    );
  const { "advertise-address": _former, ...settings } = spec.settings;
  const addressHistory = nextHistory(spec.addressHistory, {
    requested: newRouterAgentAddress(platform),
    isConfirmed: false,
  });
  return { ...spec, settings: { ...settings, "behind-router": "true" }, addressHistory };
}

/** A host that listens on one address must advertise it, unless the other hosts reach it through NAT. */
async function addressOfNewBind(
  platform: Platform,
  spec: Pick<HostSpec, "address" | "addressHistory" | "settings">,
  given: Settings,
): Promise<string | undefined> {
  const bind = givenAddress({ "bind-address": setting(given, "bind-address") });
  if (bind === undefined || bind === spec.address || bind === spec.settings["bind-address"]) return undefined;
  if (!(await isOwnAddress(platform, bind)))
    throw usageError(`--bind-address ${bind} is not an address of this machine`, "correct it; nothing was changed");
  const isBehindNat = spec.addressHistory?.isLocal !== true && !(await isOwnAddress(platform, spec.address));
  return isBehindNat ? undefined : bind;
}

export function nextHistory(
  history: HostSpec["addressHistory"],
  { requested, isConfirmed }: AddressRequest,
): HostSpec["addressHistory"] {
  if (requested !== undefined) return { moves: 0, isLocal: false, former: [], ...history, requested };
  return isConfirmed && history !== undefined && history.moves > 0 ? { ...history, isIntended: true } : history;
}
