// Keeps a machine's keyring and ledger equal to those of the other servers, and installs them. It needs no quorum, and
// runs before each plan, so that a master never starts with keys that its peers have left behind.
import { hash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import {
  identitiesOf,
  keyringDigest,
  readKeyring,
  readTls,
  readTrust,
  writeIfChanged,
  writeKeyring,
} from "@triarch/data-dir";
import { mergeKeyrings, storeOwner, type DesiredHost, type HostReport, type Keyring } from "@triarch/host-plan";
import {
  encodeLedger,
  foldLedger,
  keyPairPaths,
  ledgerEntryOf,
  revokedFileBeside,
  revokedSerials,
  type LedgerEntry,
} from "@triarch/pki";
import type { Machine } from "../machine/machine.ts";
import { callPeer } from "../peers/peer-client.ts";
import { parseKeysMessage, type KeysMessage } from "./keys-message.ts";

/** Past this, the oldest offer is dropped. Its sender repeats it. */
const offersMax = 16;

export class KeySync {
  readonly #machine: Machine;
  #offers: KeysMessage[] = [];
  #installed: HostReport["installed"];
  /** This server's client certificates, by their content. */
  #entries = new Map<string, LedgerEntry>();

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  get installed(): HostReport["installed"] {
    return this.#installed;
  }

  /** Another server has sent its copies. They are merged in the next pass. */
  offer(message: KeysMessage): void {
    this.#offers = [...this.#offers, message].slice(-offersMax);
  }

  /** @returns whether certificates or keys have been replaced */
  async sync(desired: DesiredHost, peers: readonly HostReport[]): Promise<boolean> {
    const offers = this.#offers;
    this.#offers = [];
    const hasChanged = await this.#install(desired, offers);
    const differing = peers.filter(
      ({ installed }) =>
        installed?.keyring !== undefined &&
        (installed.keyring !== this.#installed?.keyring || installed.ledger !== this.#installed.ledger),
    );
    if (differing.length === 0 || this.#machine.network === undefined || desired.membership.kind !== "member")
      return hasChanged;
    const { paths } = this.#machine.topology;
    const request = {
      member: desired.membership.id,
      keyring: await readKeyring(paths.pki),
      ledger: await foldLedger(paths.pki, [], Date.now()),
    };
    const tls = await readTls(paths, "admin");
    const calls = differing.map(async ({ endpoint }) =>
      parseKeysMessage(await callPeer(endpoint.apiUrl, tls, "keys", request)),
    );
    const responses = (await Promise.allSettled(calls)).flatMap((result) =>
      result.status === "fulfilled" ? [result.value] : [],
    );
    return (await this.#install(desired, responses)) || hasChanged;
  }

  async #install(desired: DesiredHost, received: readonly KeysMessage[]): Promise<boolean> {
    const { pki } = this.#machine.topology.paths;
    const stored = await readKeyring(pki);
    const keyring = received.reduce((merged: Keyring, message) => mergeKeyrings(merged, message.keyring), stored);
    const digest = keyringDigest(keyring);
    if (digest !== keyringDigest(stored)) await writeKeyring(pki, keyring);
    const isNew = digest !== this.#installed?.keyring;
    if (isNew) await this.#machine.writeFiles();
    const trust = isNew ? await readTrust(pki) : (this.#installed?.trust ?? "");

    const known = await foldLedger(
      pki,
      received.flatMap((message) => message.ledger),
      Date.now(),
    );
    const isReplaced = mustReplace(desired, await this.#ownCertificates(), {
      ledger: known,
      isLocal: this.#machine.topology.isLocal,
    });
    if (isReplaced) await this.#machine.renewCertificates({ rotate: true });
    const ledger = await this.#register(desired, known);
    await writeRevoked(pki, revokedSerials(ledger));
    this.#installed = { keyring: digest, trust, ledger: hash("sha256", encodeLedger(ledger)) };
    return isNew || isReplaced;
  }

  /** Records this server's certificates, so that they can be revoked when its member is removed. */
  async #register({ name, membership }: DesiredHost, ledger: readonly LedgerEntry[]): Promise<readonly LedgerEntry[]> {
    if (membership.kind !== "member") return ledger;
    const server = this.#machine.topology.isLocal
      ? { name: "local", member: "" }
      : { name, member: storeOwner(membership) };
    const added = (await this.#ownCertificates()).filter(({ id }) => !ledger.some((entry) => entry.id === id));
    if (added.length === 0) return ledger;
    return foldLedger(
      this.#machine.topology.paths.pki,
      added.map((entry) => ({ ...entry, server })),
      Date.now(),
    );
  }

  /** The masters of a local cluster share their certificates, so there only the administrator's counts. */
  async #ownCertificates(): Promise<readonly LedgerEntry[]> {
    const { topology } = this.#machine;
    const read = (name: string): Promise<string> =>
      readFile(keyPairPaths(topology.paths.pki, name).certificateFile, "utf8");
    const clients = identitiesOf(topology).filter(({ name, usages }) =>
      topology.isLocal ? name === "admin" : !usages.includes("server"),
    );
    const entries = new Map<string, LedgerEntry>();
    for (const { name, ca } of clients) {
      const pem = await read(name);
      entries.set(pem, this.#entries.get(pem) ?? ledgerEntryOf(pem, await read(ca)));
    }
    this.#entries = entries;
    return [...entries.values()];
  }
}

/** A server replaces a certificate that an administrator has revoked, and those that belong to its previous member. */
function mustReplace(
  { membership }: DesiredHost,
  own: readonly LedgerEntry[],
  { ledger, isLocal }: { readonly ledger: readonly LedgerEntry[]; readonly isLocal: boolean },
): boolean {
  const registered = ledger.filter(({ id }) => own.some((entry) => entry.id === id));
  if (membership.kind === "joining") return !isLocal && registered.length > 0;
  if (membership.kind !== "member") return false;
  const revoked = revokedSerials(ledger);
  const member = isLocal ? "" : storeOwner(membership);
  return registered.some(
    ({ id, isRemoved, server }) =>
      isRemoved !== true && (revoked.includes(id) || (server !== undefined && server.member !== member)),
  );
}

/** Every port of this machine follows the file. */
export function writeRevoked(pki: string, serials: readonly string[]): Promise<void> {
  return writeIfChanged(revokedFileBeside(join(pki, "ca.crt")), serials.map((serial) => `${serial}\n`).join(""));
}
