// An agent has no keyring. A server tells it which CAs to trust, and it requests new certificates when they differ.
import { readTls, trustDigest } from "@triarch/host-files";
import type { DesiredHost, HostReport } from "@triarch/plans";
import { isIssuedBy } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import type { Machine, PeerNews } from "../machine/machine.ts";
import { receiptsPerAgentMax } from "../peers/agent-receipts.ts";
import { readRevoked, revokedDigest, writeRevoked } from "./revoked-list.ts";

/** While the servers reject its certificate, an agent requests another one this often. */
const rejectedRetryMs = 5_000;
/** Past this, those are dropped that the servers stopped listing first. */
const serialsMax = 50_000;

export class AgentTrust {
  readonly #platform: Platform;
  readonly #machine: Machine;
  #known = { files: "", trust: "" };
  #revocations: readonly string[] = [];
  #requestedAtMs = -Infinity;

  constructor(platform: Platform, machine: Machine) {
    this.#platform = platform;
    this.#machine = machine;
  }

  get installed(): HostReport["installed"] {
    return { trust: this.#known.trust, revocations: this.#revocations };
  }

  /** @returns whether its certificates have been replaced */
  async sync(
    { name }: DesiredHost,
    { trust, isUntrusted = false, revocations = [] }: Pick<PeerNews, "revocations" | "trust" | "isUntrusted">,
  ): Promise<boolean> {
    for (const serials of revocations) await this.#addRevoked(serials);
    const own = await this.#read(name);
    const isDue =
      trust === undefined
        ? isUntrusted && this.#platform.clock.monotonicMs() - this.#requestedAtMs > rejectedRetryMs
        : trust.digest !== own;
    if (!isDue) return false;
    this.#requestedAtMs = this.#platform.clock.monotonicMs();
    await this.#machine.renewCertificates({ rotate: true });
    return (await this.#read(name)) !== own;
  }

  /** The list only grows, because the next server may be one that has not heard of a revocation. */
  async #addRevoked(serials: readonly string[]): Promise<void> {
    const digest = revokedDigest(serials);
    if (this.#revocations.includes(digest)) return;
    const { pki } = this.#machine.topology.paths;
    await writeRevoked(
      this.#platform,
      pki,
      [...new Set([...serials, ...(await readRevoked(this.#platform, pki))])].slice(0, serialsMax),
    );
    this.#revocations = [digest, ...this.#revocations].slice(0, receiptsPerAgentMax);
  }

  /** Empty if a renewal was interrupted. It writes ca.crt first, and the certificate of kube-proxy last. */
  async #read(name: string): Promise<string> {
    const { caPem, certificatePem } = await readTls(this.#machine.topology.paths, `${name}-proxy`, {
      platform: this.#platform,
    });
    const files = caPem + certificatePem;
    if (files !== this.#known.files)
      this.#known = { files, trust: isIssuedBy(certificatePem, { certificatePem: caPem }) ? trustDigest(caPem) : "" };
    return this.#known.trust;
  }
}
