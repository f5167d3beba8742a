// POST /v1/keys, from both ends: a server sends its keyring to another member, and receives that member's.
import type { EnrolledKeys } from "@triarch/cluster-api";
import { keyringDigest } from "@triarch/host-files";
import { addressOf, closedRecipients, storeOwner, type HostReport, type Keyring } from "@triarch/plans";
import { OperationError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { HttpFailure } from "@triarch/supervisor";
import type { Logger } from "@triarch/telemetry";
import type { PeersResponse } from "../peers/peer-client.ts";
import { openKeyring, sealKeyring } from "./sealed-keyring.ts";

export interface ExchangeEffects {
  readonly call: <T>(apiUrl: string, action: string, body: object) => Promise<T>;
  readonly save: (keys: EnrolledKeys) => Promise<void>;
  readonly logger: Logger;
}

export interface StoreMembers {
  readonly storeId: string;
  readonly ownId: string;
  readonly members: readonly { readonly id?: string | undefined; readonly name: string; readonly peerUrl: string }[];
  /** False if they are only the voters that this server last knew. */
  readonly isFromQuorum: boolean;
}

type Server = Pick<HostReport, "name" | "endpoint" | "installed">;

export class KeyringExchange {
  readonly #platform: Platform;
  readonly #effects: ExchangeEffects;
  #keys: EnrolledKeys;
  #store: StoreMembers = { storeId: "", ownId: "", members: [], isFromQuorum: false };
  /** The members that have been sent this keyring. A repeated transfer is not logged again. */
  #logged = { digest: "", ids: new Set<string>() };

  constructor(platform: Platform, keys: EnrolledKeys, effects: ExchangeEffects) {
    this.#platform = platform;
    this.#keys = keys;
    this.#effects = effects;
  }

  get publicKey(): string {
    return this.#keys.publicKey;
  }

  /** Enrols new members and drops removed ones. Any caller can send a report, so a key is read at the member's address. */
  async follow(store: StoreMembers, servers: readonly Server[]): Promise<void> {
    this.#store = store;
    const present = store.members.map(({ id }) => this.#ownerOf(id));
    const members = Object.fromEntries(
      Object.entries(this.#keys.members).filter(([owner]) => !store.isFromQuorum || present.includes(owner)),
    );
    for (const { name, endpoint, installed } of servers.filter((server) => this.#isAtMemberAddress(server))) {
      if (this.#ownerOf(endpoint.id) in members || installed?.serverKey === undefined) continue;
      const { report } = await this.#effects
        .call<PeersResponse>(endpoint.apiUrl, "peers", {})
        .catch((): PeersResponse => ({}));
      if (report?.endpoint.id !== endpoint.id || report?.installed?.serverKey !== installed.serverKey) continue;
      members[this.#ownerOf(endpoint.id)] = installed.serverKey;
      this.#effects.logger.info(
        { audit: true, member: name, serverKey: installed.serverKey },
        `enrolled the key ${installed.serverKey} of server ${name}`,
      );
    }
    if (JSON.stringify(members) === JSON.stringify(this.#keys.members)) return;
    await this.#effects.save({ ...this.#keys, members });
    this.#keys = { ...this.#keys, members };
  }

  /** @throws OperationError if a member presents another key than its enrolled one */
  requireEnrolled(servers: readonly Server[]): void {
    for (const { name, endpoint, installed } of servers) {
      const enrolled = this.#keys.members[this.#ownerOf(endpoint.id)];
      if (enrolled === undefined || installed?.serverKey === undefined || installed.serverKey === enrolled) continue;
      throw new OperationError("rejected", `${name} does not have the key that it enrolled, and receives no keys`, {
        remedy: `if it has lost server-keys.json, run \`triarch member remove ${name}\` and start it with --rejoin`,
      });
    }
  }

  /** @returns the server's keyring, or undefined if it may not receive this one */
  async send(server: Server, keyring: Keyring): Promise<Keyring | undefined> {
    const { id = "", apiUrl } = server.endpoint;
    if (!this.#mayReceive(id, keyring)) return undefined;
    const key = this.#keys.members[this.#ownerOf(id)];
    if (key === undefined) return undefined;
    const request = { member: this.#store.ownId, sealed: sealKeyring(this.#platform, keyring, this.#keys, key) };
    this.#log(id, keyring, apiUrl);
    const { sealed } = await this.#effects.call<{ readonly sealed?: unknown }>(apiUrl, "keys", request);
    return openKeyring(sealed, this.#keys, key);
  }

  /** @param source the caller's address. @throws HttpFailure 403 */
  receive(request: unknown, keyring: Keyring, source: string): { readonly offered: Keyring; readonly sealed: string } {
    const { member, sealed } = Object(request) as Readonly<Record<string, unknown>>;
    const id = typeof member === "string" ? member : "";
    const key = this.#mayReceive(id, keyring) ? this.#keys.members[this.#ownerOf(id)] : undefined;
    const offered = key === undefined ? undefined : openKeyring(sealed, this.#keys, key);
    if (key === undefined || offered === undefined)
      throw new HttpFailure(403, "only a member of the store that proves its enrolled key receives the keys");
    this.#log(id, keyring, source);
    return { offered, sealed: sealKeyring(this.#platform, keyring, this.#keys, key) };
  }

  #mayReceive(id: string, keyring: Keyring): boolean {
    if (!this.#store.members.some((member) => member.id === id)) return false;
    const key = this.#keys.members[this.#ownerOf(id)];
    return closedRecipients(keyring, this.#store.storeId)?.some((listed) => listed === id || listed === key) ?? true;
  }

  #isAtMemberAddress({ endpoint }: Server): boolean {
    const member = this.#store.members.find(({ id }) => id !== undefined && id === endpoint.id);
    return member !== undefined && addressOf(member.peerUrl) === addressOf(endpoint.apiUrl);
  }

  #ownerOf(id = ""): string {
    return storeOwner({ storeId: this.#store.storeId, id });
  }

  #log(id: string, keyring: Keyring, where: string): void {
    const digest = keyringDigest(keyring);
    if (this.#logged.digest !== digest) this.#logged = { digest, ids: new Set() };
    if (this.#logged.ids.has(id)) return;
    this.#logged.ids.add(id);
    const name = this.#store.members.find((member) => member.id === id)?.name || id;
    this.#effects.logger.info(
      { audit: true, member: name, serial: keyring.serial, remoteAddress: where },
      `sent keyring ${keyring.serial} to server ${name} at ${where}`,
    );
  }
}
