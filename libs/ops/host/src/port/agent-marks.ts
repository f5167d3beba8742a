// Agents outlive a revert of all servers, so each keeps a mark of the store's history and presents it with its next call.
// A mark can make every client relist, so it is signed: a node cannot invent one. Agents never load this module.
import { createHmac, timingSafeEqual } from "node:crypto";
import { requireKeyPair } from "@triarch/host-files";
import type { Logger } from "@triarch/telemetry";
import { exchangeHistoryMark } from "../reconcile/store-members.ts";
import type { InstalledHost } from "../installed/installed-host.ts";

const signatureBytes = 32;

export function signMark(mark: Uint8Array, keyPem: string): string {
  return Buffer.concat([signatureOf(mark, keyPem), mark]).toString("base64");
}

/** @returns no bytes if the value is not a mark that was signed with this key */
export function verifiedMark(value: unknown, keyPem: string): Uint8Array {
  const signed = Buffer.from(typeof value === "string" ? value : "", "base64");
  const [signature, mark] = [signed.subarray(0, signatureBytes), signed.subarray(signatureBytes)];
  return mark.length > 0 && timingSafeEqual(signature, signatureOf(mark, keyPem)) ? mark : new Uint8Array();
}

function signatureOf(mark: Uint8Array, keyPem: string): Buffer {
  return createHmac("sha256", keyPem).update("triarch history mark 1").update(mark).digest();
}

export class AgentMarks {
  readonly #host: InstalledHost;
  readonly #logger: Logger;

  constructor(host: InstalledHost, logger: Logger) {
    this.#host = host;
    this.#logger = logger;
  }

  /**
   * @returns the mark that replaces `presented`, or undefined if the agent has to present that one again
   * @throws GrpcError if the member does not serve
   */
  async exchange(agent: string, presented: unknown): Promise<string | undefined> {
    const { platform, paths, topology, desired } = this.#host;
    const { keyPem } = await requireKeyPair(paths, "ca", { platform });
    const response = await exchangeHistoryMark(
      platform,
      topology,
      desired.endpoint.etcdUrl,
      verifiedMark(presented, keyPem),
    );
    const finding = `the servers were reverted to an earlier state than ${agent} has seen`;
    if (response.hasSkipped) this.#logger.warn({ node: agent }, `${finding}; all clients now relist`);
    // A member of 0.6.0 returns no mark until it has seen all its peers.
    return response.mark.length === 0 ? undefined : signMark(response.mark, keyPem);
  }
}
