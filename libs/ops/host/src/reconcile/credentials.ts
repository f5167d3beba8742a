// Observes and renews a machine's certificates, and the files that embed them.
import { createHash, createPublicKey } from "node:crypto";
import { join } from "node:path";
import { caNames, identitiesOf, type Identity } from "@triarch/host-files";
import type { CredentialPeriod } from "@triarch/plans";
import { OperationError } from "@triarch/reporting";
import { certificateInfo, coversNames, keyPairPaths, readOptionalFile } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import type { Machine } from "../machine/machine.ts";

export class Credentials {
  readonly #platform: Platform;
  readonly #machine: Machine;
  /** By certificate and names. Parsing them again at each pass would be most of an idle supervisor's work. */
  #periods = new Map<string, CredentialPeriod | undefined>();
  #writtenFor: string | undefined;
  #fingerprints: Promise<Readonly<Record<string, string>>> | undefined;

  constructor(platform: Platform, machine: Machine) {
    this.#platform = platform;
    this.#machine = machine;
  }

  /** Undefined if a certificate is unusable, or the files have not been written for the current servers. */
  async period(): Promise<CredentialPeriod | undefined> {
    return this.#writtenFor === this.#filesKey() ? this.#certificatePeriod() : undefined;
  }

  /**
   * Stale files come first, so that an agent with usable certificates starts although no server responds.
   * @returns whether a certificate was replaced
   */
  async issue({ rotate = false } = {}): Promise<boolean> {
    const key = this.#filesKey();
    const before = await this.#certificatePeriod();
    const nowMs = this.#platform.clock.nowMs();
    const isUsable = before !== undefined && before.notBeforeMs <= nowMs && nowMs < before.notAfterMs;
    if (rotate || !isUsable || this.#writtenFor === key) await this.#machine.renewCertificates({ rotate });
    await this.#machine.writeFiles();
    this.#writtenFor = key;
    const after = await this.#certificatePeriod();
    if (after === undefined)
      throw new OperationError("unavailable", "the new certificates do not name this host's address");
    return before !== undefined && (rotate || after.renewAtMs !== before.renewAtMs);
  }

  /** Of the public halves of the keys that all servers share. */
  keyFingerprints(): Promise<Readonly<Record<string, string>>> {
    const { paths, servers } = this.#machine.topology;
    const fingerprint = async (name: string): Promise<[string, string][]> => {
      const keyPem = await readOptionalFile(join(paths.pki, `${name}.key`), { platform: this.#platform });
      const der = keyPem && createPublicKey(keyPem).export({ type: "spki", format: "der" });
      return der ? [[name, createHash("sha256").update(der).digest("hex")]] : [];
    };
    if (servers.length === 0 || this.#writtenFor === undefined) return Promise.resolve({});
    this.#fingerprints ??= Promise.all([...caNames, "sa"].map(fingerprint)).then((found) =>
      Object.fromEntries(found.flat()),
    );
    return this.#fingerprints;
  }

  /** The shared keys may have been replaced. */
  forgetFingerprints(): void {
    this.#fingerprints = undefined;
  }

  #filesKey(): string {
    const { topology, hosts } = this.#machine;
    return JSON.stringify([topology.urls, hosts[0]?.servers, topology.servers.map(({ store }) => store?.members)]);
  }

  async #certificatePeriod(): Promise<CredentialPeriod | undefined> {
    const { topology } = this.#machine;
    const authorities = (topology.servers.length > 0 ? caNames : ["ca"]).map((name) => ({ name, identity: undefined }));
    const leaves = identitiesOf(topology).map((identity) => ({ name: identity.name, identity }));
    const known = new Map<string, CredentialPeriod | undefined>();
    for (const { name, identity } of [...authorities, ...leaves]) {
      const pem =
        (await readOptionalFile(keyPairPaths(topology.paths.pki, name).certificateFile, {
          platform: this.#platform,
        })) ?? "";
      const key = `${pem}${JSON.stringify(identity ?? name)}`;
      known.set(key, this.#periods.get(key) ?? periodOf(pem, identity));
    }
    this.#periods = known;
    const periods = [...known.values()].filter((period) => period !== undefined);
    if (periods.length < known.size) return undefined;
    return {
      notBeforeMs: Math.max(...periods.map(({ notBeforeMs }) => notBeforeMs)),
      renewAtMs: Math.min(...periods.map(({ renewAtMs }) => renewAtMs)),
      notAfterMs: Math.min(...periods.map(({ notAfterMs }) => notAfterMs)),
    };
  }
}

function periodOf(pem: string, identity: Identity | undefined): CredentialPeriod | undefined {
  try {
    return identity === undefined || coversNames(pem, identity) ? certificateInfo(pem) : undefined;
  } catch {
    return undefined; // It is missing or damaged.
  }
}
