// What a slow client may hold of the API port. docs/operating.md lists these values.
import { readFileSync } from "node:fs";

export interface TransportLimits {
  readonly handshakeTimeoutMs: number;
  /** For a request's head, and again for its body. A new connection has as long to send its first head. */
  readonly requestReadTimeoutMs: number;
  /** For a connection without requests. Longer than our clients keep theirs, so that the client closes first. */
  readonly idleTimeoutMs: number;
  /** For a response whose client reads nothing of what is waiting for it. Tunnels have no such deadline. */
  readonly responseStallTimeoutMs: number;
  /** How long a client may keep sending after its response, so that a reset does not discard that response. */
  readonly lingerMs: number;
  readonly connectionsMax: number;
  /** The memory of all bodies that are still arriving. */
  readonly uploadBytesMax: number;
  /** The part of `uploadBytesMax` that all clients without valid credentials share. */
  readonly anonymousUploadBytesMax: number;
}

/** Largest body read; past it 413. A single object has a lower limit, see the registry. */
export const bodyBytesMax = 3 * 1024 * 1024;

/** Largest request line and headers, as HTTP/2 has by default; past it 431. An exec request's URL holds its command. */
export const headerBytesMax = 64 * 1024;

/** Enough for the most streams, requests and tunnels that a master serves, each on a connection of its own. */
const connectionsMax = 32_768;
/** The share of the process's file descriptors that clients may take. The store and the peers need the rest. */
const descriptorShare = 0.75;

export function defaultTransportLimits(): TransportLimits {
  return {
    handshakeTimeoutMs: 30_000,
    requestReadTimeoutMs: 60_000,
    idleTimeoutMs: 90_000,
    responseStallTimeoutMs: 120_000,
    lingerMs: 5_000,
    connectionsMax: Math.min(connectionsMax, Math.floor(openFilesMax() * descriptorShare)),
    uploadBytesMax: 128 * 1024 * 1024,
    anonymousUploadBytesMax: 8 * 1024 * 1024,
  };
}

/** Infinity where the system does not report a limit. */
function openFilesMax(): number {
  try {
    return Number(/^Max open files\s+(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"))?.[1] ?? Infinity);
  } catch {
    return Infinity;
  }
}
