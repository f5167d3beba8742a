// TLS verifies a client once, when it connects. The guard closes the connections of clients whose certificate has expired
// or has been revoked since, or whose CA is no longer trusted.
import type { X509Certificate } from "node:crypto";
import { dirname, join } from "node:path";
import type { Server, TLSSocket } from "node:tls";
import type { Timer } from "@triarch/base";
import type { Platform, WithPlatform } from "@triarch/platform";
import { anchorsOf, peerChainOf, reachesAnchor } from "./peer-chain.ts";

/** The parts of a verified client certificate that decide about its revocation. */
export interface ClientCertificate {
  readonly serialNumber: string;
  readonly commonName: string;
  readonly organizations: readonly string[];
  readonly organizationalUnits: readonly string[];
}

export interface ClientGuardOptions {
  /** From `revokedFileBeside`. It need not exist. */
  readonly revokedFile: string | undefined;
  /** The CAs that are trusted now. */
  readonly caPem: () => string | undefined;
  /** Default: 500. */
  readonly intervalMs?: number;
}

/** Longer than a handshake that began before a CA was dropped. */
const handshakeMsMax = 30_000;

/** The list of revoked serial numbers, one in lower-case hexadecimal on each line, is in the folder of the client CA. */
export function revokedFileBeside(caFile: string): string {
  return join(dirname(caFile), "revoked-certificates");
}

/** A certificate that was obtained with another one has that one's serial number as an OU, and is revoked with it. */
function isRevokedBy(revoked: ReadonlySet<string>, certificate: Partial<ClientCertificate>): boolean {
  if (revoked.size === 0) return false;
  const { serialNumber = "", organizationalUnits = [] } = certificate;
  return revoked.has(serialNumber) || organizationalUnits.some((unit) => revoked.has(unit));
}

/** Node decodes and hashes the whole certificate at each call, and a request needs its caller several times. */
const certificates = new WeakMap<TLSSocket, ClientCertificate | undefined>();
const expiries = new WeakMap<TLSSocket, number>();

/** Undefined unless TLS has verified one. */
export function clientCertificateOf(socket: TLSSocket): ClientCertificate | undefined {
  if (!socket.authorized || socket.destroyed) return undefined;
  if (!certificates.has(socket)) certificates.set(socket, readCertificate(socket));
  return certificates.get(socket);
}

/** Whether the certificate that TLS has verified is past its end. */
export function hasExpired(socket: TLSSocket, nowMs: number): boolean {
  if (!socket.authorized || socket.destroyed) return false;
  const notAfterMs = expiries.get(socket) ?? Date.parse(socket.getPeerCertificate().valid_to);
  expiries.set(socket, notAfterMs);
  return nowMs >= notAfterMs;
}

function readCertificate(socket: TLSSocket): ClientCertificate | undefined {
  const { subject, serialNumber } = socket.getPeerCertificate();
  if (subject === undefined) return undefined;
  const { CN = [], O = [], OU = [] } = subject;
  return {
    serialNumber: serialNumber.toLowerCase(),
    commonName: [CN].flat()[0] ?? "",
    organizations: [O].flat(),
    organizationalUnits: [OU].flat(),
  };
}

export class ClientGuard {
  readonly #platform: Platform;
  readonly #options: ClientGuardOptions;
  /** A certificate is parsed only when something has been revoked. */
  readonly #sockets = new Map<TLSSocket, ClientCertificate | undefined>();
  readonly #timer: Timer;
  #revoked: ReadonlySet<string> = new Set();
  #fileVersion = "";
  #caPem: string | undefined;
  #anchors: readonly X509Certificate[] = [];
  #caDroppedAtMs = -Infinity;

  constructor(options: ClientGuardOptions, { platform }: WithPlatform) {
    this.#platform = platform;
    this.#options = options;
    this.#poll();
    this.#timer = platform.timers.poll(options.intervalMs ?? 500, () => this.#poll());
  }

  /** @param onRevoked with `keep`, the server itself rejects the requests on a new connection of a revoked or expired client */
  watch(server: Server, onRevoked: "close" | "keep"): void {
    server.on("secureConnection", (socket: TLSSocket) => {
      if (!socket.authorized) return;
      // A resumed session has the result of its first handshake, so it gets here what a full one would give it now.
      if (hasExpired(socket, this.#platform.clock.nowMs())) {
        socket.authorized = false;
        if (onRevoked === "close") socket.destroy();
        return;
      }
      this.#reloadAnchors();
      this.#sockets.set(socket, undefined);
      socket.once("close", () => this.#sockets.delete(socket));
      const isUntrusted =
        this.#platform.clock.monotonicMs() - this.#caDroppedAtMs < handshakeMsMax && !this.#isTrusted(socket);
      const isRevoked = onRevoked === "close" && this.#revoked.size > 0 && this.isRevoked(this.#certificateOf(socket));
      if (isUntrusted || isRevoked) socket.destroy();
    });
  }

  isRevoked(certificate: Partial<ClientCertificate> | undefined): boolean {
    return certificate !== undefined && isRevokedBy(this.#revoked, certificate);
  }

  /** The open connections that have a verified certificate. */
  connections(): readonly { readonly certificate: ClientCertificate; readonly close: () => void }[] {
    return [...this.#sockets.keys()].flatMap((socket) => {
      const certificate = this.#certificateOf(socket);
      return certificate === undefined ? [] : [{ certificate, close: () => void socket.destroy() }];
    });
  }

  close(): void {
    this.#timer.cancel();
  }

  #certificateOf(socket: TLSSocket): ClientCertificate | undefined {
    const certificate = this.#sockets.get(socket) ?? clientCertificateOf(socket);
    this.#sockets.set(socket, certificate);
    return certificate;
  }

  #poll(): void {
    if (this.#reloadRevoked()) {
      for (const { certificate, close } of this.connections()) if (this.isRevoked(certificate)) close();
    }
    this.#reloadAnchors();
    const nowMs = this.#platform.clock.nowMs();
    for (const socket of this.#sockets.keys()) if (hasExpired(socket, nowMs)) socket.destroy();
  }

  /** If a CA was dropped, closes the connections that no remaining CA trusts. */
  #reloadAnchors(): void {
    const caPem = this.#options.caPem();
    if (caPem === this.#caPem) return;
    this.#caPem = caPem;
    const previous = this.#anchors;
    this.#anchors = anchorsOf(caPem ?? "");
    if (previous.every((old) => this.#anchors.some((anchor) => anchor.raw.equals(old.raw)))) return;
    this.#caDroppedAtMs = this.#platform.clock.monotonicMs();
    for (const socket of this.#sockets.keys()) if (!this.#isTrusted(socket)) socket.destroy();
  }

  #isTrusted(socket: TLSSocket): boolean {
    return !socket.destroyed && reachesAnchor(peerChainOf(socket), this.#anchors);
  }

  /** @returns whether the list has changed */
  #reloadRevoked(): boolean {
    const { revokedFile } = this.#options;
    try {
      const stats =
        revokedFile === undefined ? undefined : this.#platform.files.statSync(revokedFile, { throwIfNoEntry: false });
      const version = stats === undefined ? this.#fileVersion : `${stats.ino}/${stats.size}/${stats.ctimeMs}`;
      if (revokedFile === undefined || version === this.#fileVersion) return false;
      this.#revoked = new Set(this.#platform.files.readFileSync(revokedFile, "utf8").toLowerCase().match(/\S+/g));
      this.#fileVersion = version;
      return true;
    } catch {
      return false; // The previous list stays in effect, and the next poll tries again.
    }
  }
}
