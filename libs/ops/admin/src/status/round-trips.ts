// The round trips between the servers, as their members measure them, and whether the timing fits them. Pure.
import { distanceMaxMs, distanceMinMs } from "@triarch/base";
import type { MemberStatus } from "./members.ts";

type Member = Pick<MemberStatus, "name" | "roundTripsMs">;

export interface RoundTrip {
  /** In the order of their names. */
  readonly between: readonly [string, string];
  readonly ms: number;
}

/** One for each pair of connected members. If both have measured it, the less busy one's counts. */
export function roundTripsOf(members: readonly Member[]): RoundTrip[] {
  const sorted = members.toSorted((left, right) => (left.name < right.name ? -1 : 1));
  return sorted.flatMap((first, index) =>
    sorted.slice(index + 1).flatMap((second): RoundTrip[] => {
      const measuredMs = [first.roundTripsMs?.[second.name] ?? [], second.roundTripsMs?.[first.name] ?? []].flat();
      return measuredMs.length === 0 ? [] : [{ between: [first.name, second.name], ms: Math.min(...measuredMs) }];
    }),
  );
}

/** Between the two members that are farthest apart, as far as timeouts follow it. It is 0 on a LAN. */
export function longestDistanceMs(members: readonly Member[]): number {
  const longestMs = Math.max(0, ...roundTripsOf(members).map(({ ms }) => Math.round(ms)));
  return longestMs < distanceMinMs ? 0 : Math.min(longestMs, distanceMaxMs);
}

/** "s1 to s2 20 ms, s1 to s3 0.4 ms" */
export function describeRoundTrips(roundTrips: readonly RoundTrip[]): string {
  const shown = (ms: number): string => ms.toFixed(ms < 10 ? 1 : 0);
  return roundTrips.map(({ between, ms }) => `${between.join(" to ")} ${shown(ms)} ms`).join(", ");
}

export function timingWarnings(members: readonly Member[]): string[] {
  const tooLong = roundTripsOf(members).filter(({ ms }) => ms > distanceMaxMs);
  if (tooLong.length === 0) return [];
  return [
    `the timing fits round trips of up to ${distanceMaxMs} ms, but not ${describeRoundTrips(tooLong)}, so expect ` +
      "needless elections and timeouts; check the load of those servers and their links, or move one closer",
  ];
}
