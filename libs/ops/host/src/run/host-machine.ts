// Presents a server or an agent to the reconciler.
import { mayBeBehindNat, readTls, withHostChange } from "@triarch/host-files";
import { typedSettings, type UnregisteredHost } from "@triarch/plans";
import { hasFailed, messageOf, OperationError } from "@triarch/reporting";
import type { Logger } from "@triarch/telemetry";
import { checkAccidentalMove } from "../migrations/accidental-move.ts";
import { deviceOf, linkOf, successorOf } from "../network/address-candidates.ts";
import { isOwnAddress, readNetworkState } from "../checks/checks.ts";
import type { HostInstallation, Machine } from "../machine/machine.ts";
import { requireWireGuard } from "../checks/wireguard-checks.ts";
import { callPeer, type FilesMessage } from "../peers/peer-client.ts";
import type { PeerExchange } from "../peers/peer-exchange.ts";
import { isOnInterface } from "../network/held-address.ts";
import { requireUnused } from "../virtual-ip/validate.ts";
import type { InstalledHost } from "../installed/installed-host.ts";
import type { ServerChores } from "./server-chores.ts";
import type { SupervisorPort } from "../port/supervisor-port.ts";

export interface HostMachineParts {
  readonly host: InstalledHost;
  readonly exchange: PeerExchange;
  readonly port: SupervisorPort;
  readonly installation?: HostInstallation | undefined;
  readonly unregisteredHosts: () => readonly UnregisteredHost[];
  readonly siteProblems?: () => readonly string[];
  readonly logger: Logger;
}

export function hostMachine({
  host,
  exchange,
  port,
  installation,
  unregisteredHosts,
  siteProblems = () => [],
  logger,
}: HostMachineParts): Machine {
  let chores: ServerChores | undefined;
  return {
    get topology() {
      return host.topology;
    },
    get hosts() {
      return [host.desired];
    },
    installation,
    keptStoreSuffix: "before-rejoin",
    record: (_name, change) => host.update((spec) => withHostChange(spec, change)),
    renewCertificates: (options) => host.renewCertificates(options),
    writeFiles: () => host.writeFiles(),
    network: {
      address: () => observeAddress(host),
      addressProblems: () => [
        ...checkAccidentalMove(host.spec, host.platform).map(({ detail, remedy }) => `${detail}; ${remedy}`),
        ...siteProblems(),
      ],
      unregisteredHosts,
      exchange: (own) => exchange.exchange(own),
      portState: () => port.state(),
      openPort: () => port.open(),
      fetchFile: (digest) => fetchFile(host, digest),
      validateVirtualIp: (settings) => requireUnused(host.platform, { ...host.spec, settings }, host.paths.pki),
      validateWireGuard: (settings) => requireWireGuard(host.platform, { ...host.spec, settings }),
      confirmJoin: async () => {
        await host.update({ joining: undefined });
        // A server that rejects it has forgotten the join, and repeating it would not help.
        await host.call("finish").catch((error: unknown) => {
          if (hasFailed(error, "unavailable")) throw error;
          logger.warn({ error }, `cannot confirm the join: ${messageOf(error)}`);
        });
        host.mustConfirm = false;
      },
      stopPods: async () => (await import("../installed/removed-pods.ts")).stopRemovedPods(host, logger),
      maintain: async (quorum) => {
        exchange.follow(quorum);
        chores ??= new (await import("./server-chores.ts")).ServerChores(host, logger);
        await chores.run(quorum);
      },
    },
  };
}

async function observeAddress({ platform, spec }: InstalledHost) {
  const { address, addressHistory, settings } = spec;
  // An address that the supervisor holds itself is no evidence of a move, whether it is there or not.
  if (mayBeBehindNat(settings) && !isOnInterface(platform, address))
    return { hasAddress: await isOwnAddress(platform, address), detectedAddress: undefined };
  if (await isOwnAddress(platform, address)) {
    const network = { interfaces: platform.os.networkInterfaces() };
    const addressLink = linkOf(network, address, typedSettings(settings).virtualIp);
    return { hasAddress: true, addressDevice: deviceOf(network, address), addressLink, detectedAddress: undefined };
  }
  const device = addressHistory?.device;
  if (device === undefined) return { hasAddress: false, detectedAddress: undefined };
  const network = await readNetworkState(platform, typedSettings(settings).virtualIp ?? "");
  return { hasAddress: false, detectedAddress: successorOf(network, { ...addressHistory, address, device }) };
}

/** @throws OperationError "notFound" if every server responds and none has it */
async function fetchFile({ platform, paths, spec }: InstalledHost, digest: string): Promise<Uint8Array> {
  const isAgent = spec.role === "agent";
  const tls = await readTls(paths, isAgent ? `${spec.name}-kubelet` : "admin", { platform });
  // An agent tries again, because a server rejects it until that server has seen the change.
  let failure: unknown = new OperationError(isAgent ? "unavailable" : "notFound", `no server has the file ${digest}`, {
    remedy: "set it with `triarch config set`",
  });
  for (const { apiUrl } of spec.servers) {
    try {
      return Buffer.from(
        (await callPeer<FilesMessage>(apiUrl, tls, "files", { digest }, { platform })).content ?? "",
        "base64",
      );
    } catch (error) {
      if (hasFailed(error, "unavailable")) failure = error;
    }
  }
  throw failure;
}
