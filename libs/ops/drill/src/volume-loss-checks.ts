// Compares what the pod of the drill `volume-loss` has found in its volume with what its predecessor had written. Pure.
import { filesText, type ClaimForecast } from "@triarch/forecast";
import type { DrillCheck } from "./report.ts";
import type { WriterState } from "./volume-writer.ts";

export function moveCheck(before: WriterState, after: WriterState): DrillCheck {
  const isWhole = after.hasFoundExit && after.found >= before.written;
  const last = after.hasFoundExit ? "has" : "lacks";
  return {
    name: "the move lost no write",
    result: isWhole ? "passed" : "failed",
    detail: `on ${after.node}, the volume has ${after.found} writes, and ${last} the last one from ${before.node}; ${before.written} were seen before the move`,
  };
}

/** @param seen of the lost pod, oldest first */
export function promotionCheck(
  seen: readonly WriterState[],
  after: WriterState,
  { lostAtMs, forecast }: { readonly lostAtMs: number; readonly forecast: ClaimForecast },
): DrillCheck {
  const firstLost = seen.find(({ written }) => written > after.found);
  const lostMs = Math.max(0, lostAtMs - (firstLost?.atMs ?? lostAtMs));
  // The move had brought these, so a volume without them is of another history, however short the drill was.
  const isOwn = after.found >= Math.max(1, seen[0]?.found ?? 0);
  const loss = isOwn ? `it lost those of ${(lostMs / 1_000).toFixed(1)} s` : `it has only ${after.found} writes`;
  return {
    name: "the promotion lost no more than its forecast",
    result: isOwn && lostMs <= (forecast.standby?.ageMs ?? 0) ? "passed" : "failed",
    detail: `forecast: ${filesText(forecast)}; ${loss}`,
  };
}
