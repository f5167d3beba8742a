// This host's key and its state on disk. Only this loop touches the disk, so one that hangs does not stop the routing.
//
// The key is replaced whenever the host's certificate is. The new one is stored, then published, and used from the moment
// at which the Host object shows it.
import { hash } from "node:crypto";
import { parseWireGuardRecord, type HostPlace, type WireGuardKey, type WireGuardRecord } from "@triarch/apimachinery";
import type { Component } from "@triarch/client";
import { newPrivateKey, publicKeyOf, type PlainRouting, type TunnelFiles, type TunnelState } from "@triarch/wireguard";
import type { ProxyFlags } from "../flags.ts";
import { SyncLoop } from "../sync-loop.ts";

export interface OwnKeyOptions {
  readonly flags: ProxyFlags;
  readonly component: Pick<Component, "platform" | "logger">;
  readonly files: TunnelFiles;
  readonly place: HostPlace;
}

export async function certificateDigestOf({
  flags,
  component,
}: Pick<OwnKeyOptions, "flags" | "component">): Promise<string> {
  const { wireguardCertificate: file } = flags;
  return file === undefined ? "" : hash("sha256", await component.platform.files.readFile(file));
}

export class OwnKey {
  readonly loop: SyncLoop;
  readonly #options: OwnKeyOptions;
  #state: TunnelState;
  #stored: TunnelState;
  #publicKeys: { readonly current: string; readonly newest: string };
  #shown: WireGuardRecord | undefined;
  /** As JSON. Undefined before the first write. */
  #request: string | undefined;
  #isRetired = false;

  /** @param stored what the state file has */
  constructor(options: OwnKeyOptions, stored: TunnelState) {
    this.#options = options;
    this.#state = this.#stored = stored;
    this.#publicKeys = publicKeysOf(stored);
    this.loop = new SyncLoop("the WireGuard key", options.flags.syncPeriod, () => this.#sync());
  }

  get privateKey(): string {
    return this.#state.privateKey;
  }

  get publicKey(): string {
    return this.#publicKeys.current;
  }

  get plain(): PlainRouting | undefined {
    return this.#state.plain;
  }

  get peers(): readonly HostPlace[] {
    return this.#state.peers ?? [];
  }

  /** Whether the other hosts have this host's key. */
  get isShown(): boolean {
    return this.#shown?.publicKey === this.publicKey;
  }

  get isShownLeaving(): boolean {
    return this.isShown && this.#shown?.isLeaving === true;
  }

  setPlain(plain: PlainRouting | undefined): void {
    if (JSON.stringify(plain) !== JSON.stringify(this.#state.plain)) this.#change({ plain });
  }

  setPeers(members: readonly HostPlace[]): void {
    const peers = members.map(({ address, directPorts }) => ({ address, directPorts }));
    if (JSON.stringify(peers) !== JSON.stringify(this.peers)) this.#change({ peers });
  }

  /** Takes this host's record, as the other hosts see it. */
  observe(shown: WireGuardRecord | undefined): void {
    if (JSON.stringify(shown) === JSON.stringify(this.#shown)) return;
    this.#shown = shown;
    const { nextPrivateKey } = this.#state;
    if (nextPrivateKey === undefined || shown?.publicKey !== this.#publicKeys.newest) return this.loop.request();
    this.#change({ privateKey: nextPrivateKey, nextPrivateKey: undefined });
    this.#options.component.logger.info({ publicKey: this.publicKey }, "rotated the WireGuard key");
  }

  /** No host needs the tunnel any more. */
  retire(): void {
    this.#isRetired = true;
    this.loop.request();
  }

  #change(change: Partial<TunnelState>): void {
    this.#state = { ...this.#state, ...change };
    this.#publicKeys = publicKeysOf(this.#state);
    this.loop.request();
  }

  async #sync(): Promise<void> {
    const { files, component } = this.#options;
    if (this.#isRetired) return files.remove();
    const certificateDigest = await certificateDigestOf(this.#options);
    // A key that may have been published is used before another one is made.
    if (certificateDigest !== this.#state.certificateDigest && this.#state.nextPrivateKey === undefined)
      this.#change({ certificateDigest, nextPrivateKey: newPrivateKey(component.platform.random) });
    const state = this.#state;
    if (state !== this.#stored) await files.writeState(state);
    this.#stored = state;
    const request = this.#wantedRequest();
    if (JSON.stringify(request ?? null) !== this.#request) await files.writeRequest(request);
    this.#request = JSON.stringify(request ?? null);
  }

  #wantedRequest(): WireGuardKey | undefined {
    const { flags, place } = this.#options;
    const key = { publicKey: this.#publicKeys.newest, port: flags.wireguardPort, isLeaving: !flags.wireguard };
    const [wanted, shown] = [{ ...place, ...key }, this.#shown].map(parseWireGuardRecord);
    return JSON.stringify(wanted) === JSON.stringify(shown) ? undefined : key;
  }
}

function publicKeysOf({ privateKey, nextPrivateKey = privateKey }: TunnelState) {
  return { current: publicKeyOf(privateKey), newest: publicKeyOf(nextPrivateKey) };
}
