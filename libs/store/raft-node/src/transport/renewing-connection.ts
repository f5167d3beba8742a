/**
 * An outbound connection that moves to a renewed certificate without a gap. The peer closes connections whose CA has been
 * retired, which would lose the proposals on their way and make followers forget their leader.
 */
import type { Platform } from "@triarch/platform";
import { transportLimits } from "../limits.ts";
import { OutboundConnection, type OutboundOptions } from "./outbound.ts";

export class RenewingConnection {
  readonly #platform: Platform;
  readonly #options: OutboundOptions;
  #current: OutboundConnection;
  #next: OutboundConnection | undefined;
  #previous: { readonly connection: OutboundConnection; readonly untilMs: number } | undefined;

  constructor(platform: Platform, options: OutboundOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#current = this.#create();
  }

  get current(): OutboundConnection {
    return this.#current;
  }

  /** Call every `pingIntervalMs`. */
  renewIfDue(): void {
    if (this.#previous !== undefined && this.#previous.untilMs < this.#options.clock.monotonicMs())
      this.#closePrevious();
    if (this.#next !== undefined || !this.#current.hasOldCertificate) return;
    this.#next = this.#create();
    this.#next.start();
  }

  close(): void {
    this.#closePrevious();
    this.#current.close();
    this.#next?.close();
  }

  #create(): OutboundConnection {
    const { onOpen, onLost } = this.#options;
    const connection: OutboundConnection = new OutboundConnection(this.#platform, {
      ...this.#options,
      onOpen: () => (connection === this.#next ? this.#moveTo(connection) : onOpen()),
      onLost: () => (connection === this.#current ? onLost() : connection.close()),
    });
    return connection;
  }

  #moveTo(next: OutboundConnection): void {
    const connection = this.#current;
    this.#closePrevious();
    this.#current = next;
    this.#next = undefined;
    if (connection.isOpen) {
      this.#previous = { connection, untilMs: this.#options.clock.monotonicMs() + transportLimits.replacedGraceMs };
    } else {
      connection.close();
      this.#options.onOpen();
    }
  }

  #closePrevious(): void {
    this.#previous?.connection.close();
    this.#previous = undefined;
  }
}
