// Limits on the time and memory that a slow client can consume on the API port. docs/reference/limits.md lists the
// values.
import type { Platform } from "@triarch/platform";

export interface TransportLimits {
  readonly handshakeTimeoutMs: number;
  /**
   * Applies to a request's headers, and again to its body. It also limits the wait for a connection's first request.
   */
  readonly requestReadTimeoutMs: number;
  /**
   * Applies to a connection without requests. It exceeds our clients' idle timeout, so that the client closes first.
   */
  readonly idleTimeoutMs: number;
  /** Applies to a response whose client reads none of the pending data. Tunnels have no such deadline. */
  readonly responseStallTimeoutMs: number;
  /** How long a client may keep sending after its response, so that a reset does not discard that response. */
  readonly lingerMs: number;
  readonly connectionsMax: number;
  /** The memory of all bodies that are still arriving. */
  readonly uploadBytesMax: number;
  /** The part of `uploadBytesMax` that all clients without valid credentials share. */
  readonly anonymousUploadBytesMax: number;
}

/** Maximum request body size; larger bodies get 413. The registry has a lower limit for a single object. */
export const bodyBytesMax = 3 * 1024 * 1024;

/** Maximum size of the request line and headers (the HTTP/2 default), else 431. An exec URL contains the command. */
export const headerBytesMax = 64 * 1024;

/** Enough for the most streams, requests and tunnels that a server serves, each on a connection of its own. */
const connectionsMax = 32_768;
/** The share of the process's file descriptors that clients may take. The store and the peers need the rest. */
const descriptorShare = 0.75;

export function defaultTransportLimits(platform: Platform): TransportLimits {
  return {
    handshakeTimeoutMs: 30_000,
    requestReadTimeoutMs: 60_000,
    idleTimeoutMs: 90_000,
    responseStallTimeoutMs: 120_000,
    lingerMs: 5_000,
    connectionsMax: Math.min(connectionsMax, Math.floor(openFilesMax(platform) * descriptorShare)),
    uploadBytesMax: 128 * 1024 * 1024,
    anonymousUploadBytesMax: 8 * 1024 * 1024,
  };
}

/** Infinity where the system does not report a limit. */
function openFilesMax(platform: Platform): number {
  try {
    return Number(
      /^Max open files\s+(\d+)/m.exec(platform.files.readFileSync("/proc/self/limits", "utf8"))?.[1] ?? Infinity,
    );
  } catch {
    return Infinity;
  }
}
