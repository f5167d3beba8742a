// An agent has no keyring. A server tells it which CAs to trust, and it requests new certificates when they differ.
import { readTls, trustDigest } from "@triarch/data-dir";
import type { DesiredHost, HostReport } from "@triarch/host-plan";
import { isIssuedBy } from "@triarch/pki";
import type { Machine, PeerNews } from "../machine/machine.ts";
import { writeRevoked } from "./key-sync.ts";

/** While the servers reject its certificate, an agent requests another one this often. */
const rejectedRetryMs = 5_000;

export class AgentTrust {
  readonly #machine: Machine;
  #known = { files: "", trust: "" };
  #requestedAtMs = -Infinity;

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  get installed(): HostReport["installed"] {
    return { trust: this.#known.trust };
  }

  /** @returns whether its certificates have been replaced */
  async sync(
    { name }: DesiredHost,
    { trust, isUntrusted = false }: Pick<PeerNews, "trust" | "isUntrusted">,
  ): Promise<boolean> {
    if (trust !== undefined) await writeRevoked(this.#machine.topology.paths.pki, trust.revoked);
    const own = await this.#read(name);
    const isDue =
      trust === undefined
        ? isUntrusted && performance.now() - this.#requestedAtMs > rejectedRetryMs
        : trust.digest !== own;
    if (!isDue) return false;
    this.#requestedAtMs = performance.now();
    await this.#machine.renewCertificates({ rotate: true });
    return (await this.#read(name)) !== own;
  }

  /** Empty if a renewal was interrupted. It writes ca.crt first, and the certificate of kube-proxy last. */
  async #read(name: string): Promise<string> {
    const { caPem, certificatePem } = await readTls(this.#machine.topology.paths, `${name}-proxy`);
    const files = caPem + certificatePem;
    if (files !== this.#known.files)
      this.#known = { files, trust: isIssuedBy(certificatePem, { certificatePem: caPem }) ? trustDigest(caPem) : "" };
    return this.#known.trust;
  }
}
