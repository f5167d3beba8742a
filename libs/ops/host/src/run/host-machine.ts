// Presents a server or an agent to the reconciler.
import { readTls, withHostChange } from "@triarch/host-files";
import { setting } from "@triarch/host-plan";
import { hasFailed, messageOf, OperationError } from "@triarch/operation";
import { detectAddress, isOwnAddress } from "../machine/checks.ts";
import type { HostInstallation, Machine } from "../machine/machine.ts";
import { callPeer, type FilesMessage } from "../peers/peer-client.ts";
import type { PeerExchange } from "../peers/peer-exchange.ts";
import { requireUnused } from "../virtual-ip/validate.ts";
import type { InstalledHost } from "./installed-host.ts";
import type { ServerChores } from "./server-chores.ts";
import type { SupervisorPort } from "./supervisor-port.ts";

export interface HostMachineParts {
  readonly host: InstalledHost;
  readonly exchange: PeerExchange;
  readonly port: SupervisorPort;
  readonly installation?: HostInstallation | undefined;
  readonly say: (line: string) => void;
}

export function hostMachine({ host, exchange, port, installation, say }: HostMachineParts): Machine {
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
      address: async () => {
        const hasAddress = await isOwnAddress(host.platform, host.spec.address);
        const isGone = !hasAddress && host.spec.addressHistory?.isLocal === true;
        const virtualIp = setting(host.spec.settings, "virtual-ip");
        return {
          hasAddress,
          detectedAddress: isGone ? await detectAddress(host.platform, virtualIp).catch(() => undefined) : undefined,
        };
      },
      exchange: (own) => exchange.exchange(own),
      portState: () => port.state(),
      openPort: () => port.open(),
      fetchFile: (digest) => fetchFile(host, digest),
      validateVirtualIp: (settings) => requireUnused(host.platform, { ...host.spec, settings }, host.paths.pki),
      confirmJoin: async () => {
        await host.update({ joining: undefined });
        // A server that rejects it has forgotten the join, and repeating it would not help.
        await host.call("finish").catch((error: unknown) => {
          if (hasFailed(error, "unavailable")) throw error;
          say(`cannot confirm the join: ${messageOf(error)}`);
        });
        host.mustConfirm = false;
      },
      maintain: async (quorum) => {
        exchange.follow(quorum);
        chores ??= new (await import("./server-chores.ts")).ServerChores(host, say);
        await chores.run(quorum);
      },
    },
  };
}

/** @throws OperationError "notFound" if every server responds and none has it */
async function fetchFile({ platform, paths, spec }: InstalledHost, digest: string): Promise<Uint8Array> {
  const tls = await readTls(paths, "admin", undefined, { platform });
  let failure: unknown = new OperationError("notFound", `no server has the file ${digest}`, {
    remedy: "set it with `triarch config set`",
  });
  for (const { apiUrl } of spec.servers) {
    try {
      return Buffer.from(
        (await callPeer<FilesMessage>(apiUrl, tls, "files", { digest }, undefined, { platform })).content ?? "",
        "base64",
      );
    } catch (error) {
      if (hasFailed(error, "unavailable")) failure = error;
    }
  }
  throw failure;
}
