// The settings of a cluster that spans sites: WireGuard, private addresses and agents behind routers.
import { isBehindRouter, type HostPlace } from "@triarch/apimachinery";
import { typedSettings, type HostRole, type Settings } from "@triarch/plans";
import { usageError, type OperationError } from "@triarch/reporting";
import { SettingError } from "./setting-error.ts";

export function usesWireGuard(settings: Settings): boolean {
  return typedSettings(settings).podRouting === "wireguard";
}

/** The UDP port of the tunnel that the cluster uses, which no Service or pod may take. */
export function tunnelPortOf(settings: Settings): number {
  const { wireguardPort, vxlanPort } = typedSettings(settings);
  return usesWireGuard(settings) ? wireguardPort : vxlanPort;
}

export function placeOf(host: {
  readonly role: HostRole;
  readonly address: string;
  readonly settings: Settings;
}): HostPlace {
  const { role, address, settings } = host;
  const { privateAddress, site, zone, port, etcdPort, peerPort } = typedSettings(settings);
  return {
    address,
    ...(privateAddress !== undefined && { site: site ?? zone, privateAddress }),
    ...(role === "server" && { directPorts: [port, port + 1, etcdPort, peerPort] }),
  };
}

/** Whether the host's address need not be on an interface. Its supervisor then puts it on the loopback interface. */
export function mayBeBehindNat(settings: Settings): boolean {
  const { privateAddress, behindRouter } = typedSettings(settings);
  return privateAddress !== undefined || behindRouter;
}

/**
 * A host that joins does not know the cluster's `pod-routing` yet, so the host's checks look at that.
 * @throws OperationError "usage"
 */
export function checkSites(settings: Settings): void {
  const { privateAddress, behindRouter, site, zone, bindAddress, advertiseAddress, runtime } = typedSettings(settings);
  const name = behindRouter ? "behind-router" : "private-address";
  if (site !== undefined && privateAddress === undefined)
    throw new SettingError(
      { names: ["site"] },
      "--site needs --private-address",
      "give the address at which the site's hosts reach this one",
    );
  if (!mayBeBehindNat(settings)) return;
  if (runtime === "hollow")
    throw new SettingError({ names: [name] }, `--${name} cannot be combined with --runtime hollow`);
  if (bindAddress !== undefined)
    throw new SettingError(
      { names: [name] },
      `--${name} cannot be combined with --bind-address`,
      "the host listens on both of its addresses",
    );
  if (behindRouter && advertiseAddress !== undefined && !isBehindRouter({ address: advertiseAddress }))
    throw new SettingError(
      { names: ["behind-router"] },
      "--behind-router cannot be combined with --advertise-address",
      "the agent chooses its address",
    );
  if (privateAddress !== undefined && (site ?? zone) === undefined)
    throw new SettingError(
      { names: ["private-address"] },
      "--private-address needs --site or --zone",
      "name the place whose hosts share that network",
    );
}

export function localWireGuardError(): OperationError {
  return usageError(
    "pod-routing wireguard is for installed hosts",
    "the nodes of a local cluster share one machine, so choose auto",
  );
}
