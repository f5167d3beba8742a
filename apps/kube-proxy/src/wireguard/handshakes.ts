// Which WireGuard peers have had a handshake with this host.
import type { Component } from "@triarch/client";
import { readDevice, type DeviceState } from "@triarch/wireguard";
import { SyncLoop } from "../sync-loop.ts";

/** The two ends of a pair switch when each has seen the handshake, so this bounds the gap. */
const pollMs = 500;
/** WireGuard repeats the handshake every 2 minutes, and drops a session after 3. */
const sessionMs = 200_000;
/** A new peer's first attempts are 5 s apart. */
const firstHandshakeMs = 15_000;

interface Observed {
  /** When it was added, by the monotonic clock. */
  readonly sinceMs: number;
  readonly hasSession: boolean;
  readonly isSilent: boolean;
}

export class Handshakes {
  readonly loop: SyncLoop;
  readonly #component: Pick<Component, "platform" | "clock">;
  readonly #onAwaited: () => void;
  #peers = new Map<string, Observed>();
  #awaitedKeys: readonly string[] = [];

  /** @param onAwaited called when a handshake that a switch waits for has happened */
  constructor(component: Pick<Component, "platform" | "clock">, onAwaited: () => void) {
    this.#component = component;
    this.#onAwaited = onAwaited;
    this.loop = new SyncLoop("WireGuard handshakes", pollMs, () => this.#poll(), {
      fixedPeriod: true,
      hasWork: () => this.#awaitedKeys.some((key) => !this.has(key)),
    });
  }

  has(publicKey: string): boolean {
    return this.#peers.get(publicKey)?.hasSession === true;
  }

  /** The peers that have had their time, and have no session. */
  silentKeys(): ReadonlySet<string> {
    return new Set([...this.#peers].flatMap(([key, { isSilent }]) => (isSilent ? [key] : [])));
  }

  observe(
    device: DeviceState | undefined,
    { peerKeys, awaitedKeys }: { readonly peerKeys: readonly string[]; readonly awaitedKeys: readonly string[] },
  ): void {
    const { clock } = this.#component;
    const handshakes = new Map(device?.peers.map(({ publicKey, handshakeAtMs }) => [publicKey, handshakeAtMs]));
    const missing = awaitedKeys.filter((key) => !this.has(key));
    const observed = (key: string): Observed => {
      const sinceMs = this.#peers.get(key)?.sinceMs ?? clock.monotonicMs();
      const hasSession = clock.nowMs() - (handshakes.get(key) ?? 0) < sessionMs;
      return { sinceMs, hasSession, isSilent: !hasSession && clock.monotonicMs() - sinceMs > firstHandshakeMs };
    };
    this.#peers = new Map(peerKeys.map((key) => [key, observed(key)]));
    this.#awaitedKeys = awaitedKeys;
    if (missing.some((key) => this.has(key))) this.#onAwaited();
    this.loop.wake();
  }

  async #poll(): Promise<void> {
    if (this.#awaitedKeys.length === 0) return;
    const device = await readDevice(this.#component.platform);
    this.observe(device, { peerKeys: [...this.#peers.keys()], awaitedKeys: this.#awaitedKeys });
  }
}
