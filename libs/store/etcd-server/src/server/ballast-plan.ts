// When a member gives up a piece of its ballast, and when it takes one back. No effects; see ballast.ts.
//
// Another writer can take a released piece before the store does. So each release waits longer than the one before,
// and the last pieces serve only a member that is starting. A writer that never stops cannot use up the ballast at once,
// and a member whose disk is still full after the writer was stopped has the space to start and to delete.
import { backoffDelayMs } from "@triarch/base";
import type { DiskSpace } from "./disk-health.ts";

export const ballastPieces = 8;
const piecesKeptForStart = 2;
/** The ballast takes at most this share of a small file system. */
const diskShareMax = 1 / 8;
const firstPauseMs = 4_000;
const pauseMsMax = 60_000;

export interface BallastState extends DiskSpace {
  readonly pieceBytes: number;
  readonly heldPieces: number;
  /** Since a piece was last released or taken. */
  readonly unchangedMs: number;
  readonly isStarting: boolean;
}

export function pieceBytesOf(ballastBytes: number, { diskBytes }: DiskSpace): number {
  return Math.floor(Math.min(ballastBytes, diskShareMax * diskBytes) / ballastPieces);
}

export function planBallast(state: BallastState): "release" | "take" | "keep" {
  const { freeBytes, pieceBytes, heldPieces, unchangedMs, isStarting } = state;
  const missingPieces = ballastPieces - heldPieces;
  if (freeBytes >= pieceBytes) {
    const hasRoom = freeBytes >= (2 * ballastPieces + 1) * pieceBytes;
    return missingPieces > 0 && hasRoom && !isStarting ? "take" : "keep";
  }
  const pauseMs =
    missingPieces === 0 ? 0 : backoffDelayMs(missingPieces - 1, { firstMs: firstPauseMs, maxMs: pauseMsMax });
  return heldPieces > (isStarting ? 0 : piecesKeptForStart) && unchangedMs >= pauseMs ? "release" : "keep";
}

/** The ballast counts as free space, except while the member waits for a piece and has next to nothing. */
export function usableBytes({ freeBytes, pieceBytes, heldPieces }: BallastState): number {
  return freeBytes < pieceBytes / 2 ? freeBytes : freeBytes + heldPieces * pieceBytes;
}
