// Keeps a machine's keyring and ledger equal to those of the other servers, and installs them. It needs no quorum, and
// runs before each plan, so that a server never starts with keys that its peers have left behind.
import { hash } from "node:crypto";
import { newEnrolledKeys, readEnrolledKeys, writeEnrolledKeys } from "@triarch/cluster-api";
import {
  identitiesOf,
  keyringDigest,
  readKeyring,
  readTls,
  readTrust,
  writeKeyring,
  type ClientTls,
} from "@triarch/host-files";
import {
  closedRecipients,
  expectedStoreId,
  mergeKeyrings,
  type DesiredHost,
  type HostReport,
  type Keyring,
  type Quorum,
} from "@triarch/plans";
import {
  encodeLedger,
  foldLedger,
  keyPairPaths,
  ledgerEntryOf,
  parseLedgerEntries,
  readPolledFile,
  revokedSerials,
  type LedgerEntry,
} from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { HttpFailure } from "@triarch/supervisor";
import type { Logger } from "@triarch/telemetry";
import type { Machine } from "../machine/machine.ts";
import { callPeer } from "../peers/peer-client.ts";
import { pollPeer } from "../peers/peer-connections.ts";
import { KeyringExchange } from "./keyring-exchange.ts";
import { mustReplace, ownershipOf, type Ownership } from "./own-certificates.ts";
import { writeRevoked } from "./revoked-list.ts";

/** Past this, the oldest offer is dropped. Its sender repeats it. */
const offersMax = 16;

export class KeySync {
  readonly #platform: Platform;
  readonly #machine: Machine;
  readonly #ownership: Ownership;
  readonly #logger: Logger;
  #exchange: KeyringExchange | undefined;
  #offers: { readonly keyring: Keyring; readonly ledger: readonly LedgerEntry[] }[] = [];
  #installed: HostReport["installed"];
  /** This server's client certificates, by their content. */
  #entries = new Map<string, LedgerEntry>();

  constructor(platform: Platform, machine: Machine, logger: Logger) {
    this.#platform = platform;
    this.#logger = logger;
    this.#machine = machine;
    this.#ownership = ownershipOf(machine.topology);
  }

  get installed(): HostReport["installed"] {
    return this.#installed && { ...this.#installed, serverKey: this.#exchange?.publicKey };
  }

  offer(keyring: Keyring, ledger: readonly LedgerEntry[]): void {
    this.#offers = [...this.#offers, { keyring, ledger }].slice(-offersMax);
  }

  /** Serves POST /v1/keys. What is new in the caller's keyring is merged in the next pass. @throws HttpFailure */
  async receive(request: unknown, source: string): Promise<{ readonly sealed: string; readonly isNew: boolean }> {
    if (this.#exchange === undefined) throw new HttpFailure(503, "this server is starting");
    const own = await readKeyring(this.#machine.topology.paths.pki, { platform: this.#platform });
    const { offered, sealed } = this.#exchange.receive(request, own, source);
    const isNew = keyringDigest(mergeKeyrings(own, offered)) !== keyringDigest(own);
    if (isNew) this.offer(offered, []);
    return { sealed, isNew };
  }

  /** @returns whether certificates or keys have been replaced */
  async sync(desired: DesiredHost, peers: readonly HostReport[], quorum: Quorum | undefined): Promise<boolean> {
    const offers = this.#offers;
    this.#offers = [];
    let hasChanged = await this.#install(
      desired,
      offers.map(({ keyring }) => keyring),
      offers.flatMap(({ ledger }) => ledger),
    );
    if (this.#machine.network === undefined) return hasChanged;
    // Revocations are no secret, and spread whether or not a server is enrolled.
    const entries = await this.#exchangeLedgers(this.#differing(peers, "ledger"));
    if (entries.length > 0 && (await this.#install(desired, [], entries))) hasChanged = true;

    const exchange = (this.#exchange ??= await this.#openExchange());
    const { membership, servers } = desired;
    if (membership.kind !== "member") return hasChanged;
    const members = { members: quorum?.members ?? servers, isFromQuorum: quorum !== undefined };
    await exchange.follow({ ...members, storeId: membership.storeId, ownId: membership.id }, peers);
    const own = await readKeyring(this.#machine.topology.paths.pki, { platform: this.#platform });
    const calls = this.#differing(peers, "keyring").map((peer) => exchange.send(peer, own).catch(() => undefined));
    const keyrings = (await Promise.all(calls)).filter((keyring) => keyring !== undefined);
    if (keyrings.length > 0 && (await this.#install(desired, keyrings, []))) hasChanged = true;
    if (!hasChanged) exchange.requireEnrolled(peers);
    return hasChanged;
  }

  #differing(peers: readonly HostReport[], part: "keyring" | "ledger"): readonly HostReport[] {
    return peers.filter(
      ({ installed }) => installed?.[part] !== undefined && installed[part] !== this.#installed?.[part],
    );
  }

  async #exchangeLedgers(peers: readonly HostReport[]): Promise<readonly LedgerEntry[]> {
    if (peers.length === 0) return [];
    const entries = await foldLedger(this.#machine.topology.paths.pki, [], this.#platform.clock.nowMs(), {
      platform: this.#platform,
    });
    const calls = peers.map(({ endpoint: { apiUrl } }) =>
      this.#adminTls()
        .then((tls) =>
          pollPeer<{ readonly ledger: unknown }>(this.#platform, { apiUrl, tls }, "certificates", { entries }),
        )
        .then(({ ledger }) => parseLedgerEntries(ledger))
        .catch(() => []),
    );
    return (await Promise.all(calls)).flat();
  }

  async #openExchange(): Promise<KeyringExchange> {
    const { root } = this.#machine.topology.paths;
    const stored = await readEnrolledKeys(this.#platform, root);
    const keys = stored ?? newEnrolledKeys();
    if (stored === undefined) await writeEnrolledKeys(this.#platform, root, keys);
    return new KeyringExchange(this.#platform, keys, {
      call: (apiUrl, action, body) => this.#call(apiUrl, action, body),
      save: (changed) => writeEnrolledKeys(this.#platform, root, changed),
      logger: this.#logger,
    });
  }

  async #call<T>(apiUrl: string, action: string, body: object): Promise<T> {
    return callPeer<T>(apiUrl, await this.#adminTls(), action, body, { platform: this.#platform });
  }

  #adminTls(): Promise<ClientTls> {
    return readTls(this.#machine.topology.paths, "admin", { platform: this.#platform });
  }

  async #install(
    desired: DesiredHost,
    keyrings: readonly Keyring[],
    entries: readonly LedgerEntry[],
  ): Promise<boolean> {
    const { pki } = this.#machine.topology.paths;
    const stored = await readKeyring(pki, { platform: this.#platform });
    const keyring = keyrings.reduce(mergeKeyrings, stored);
    const digest = keyringDigest(keyring);
    if (keyring !== stored && digest !== keyringDigest(stored))
      await writeKeyring(pki, keyring, { platform: this.#platform });
    const isNew = digest !== this.#installed?.keyring;
    if (isNew) await this.#machine.writeFiles();
    const trust = isNew ? await readTrust(pki, { platform: this.#platform }) : (this.#installed?.trust ?? "");

    const known = await foldLedger(pki, entries, this.#platform.clock.nowMs(), { platform: this.#platform });
    const own = await this.#ownCertificates();
    const isReplaced = mustReplace(desired, own, known, this.#ownership);
    if (isReplaced) await this.#machine.renewCertificates({ rotate: true });
    const ledger = await this.#register(desired, known, isReplaced ? await this.#ownCertificates() : own);
    await writeRevoked(this.#platform, pki, revokedSerials(ledger));
    const recipients = closedRecipients(keyring, expectedStoreId(desired));
    this.#installed = { keyring: digest, trust, recipients, ledger: hash("sha256", encodeLedger(ledger)) };
    return isNew || isReplaced;
  }

  /** Records this server's certificates, so that they can be revoked when its member is removed. */
  async #register(
    { name, membership }: DesiredHost,
    ledger: readonly LedgerEntry[],
    own: readonly LedgerEntry[],
  ): Promise<readonly LedgerEntry[]> {
    if (membership.kind !== "member") return ledger;
    const server = this.#ownership.ownerOf(name, membership);
    const added = own.filter(({ id }) => !ledger.some((entry) => entry.id === id));
    if (added.length === 0) return ledger;
    return foldLedger(
      this.#machine.topology.paths.pki,
      added.map((entry) => ({ ...entry, server })),
      this.#platform.clock.nowMs(),
      { platform: this.#platform },
    );
  }

  async #ownCertificates(): Promise<readonly LedgerEntry[]> {
    const { topology } = this.#machine;
    const read = (name: string): Promise<string> =>
      readPolledFile(this.#platform, keyPairPaths(topology.paths.pki, name).certificateFile);
    const clients = identitiesOf(topology).filter(this.#ownership.isRecorded);
    const entries = new Map<string, LedgerEntry>();
    for (const { name, ca } of clients) {
      const pem = await read(name);
      entries.set(pem, this.#entries.get(pem) ?? ledgerEntryOf(pem, await read(ca)));
    }
    this.#entries = entries;
    return [...entries.values()];
  }
}
