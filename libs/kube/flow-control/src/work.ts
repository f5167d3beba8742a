// Estimates the cost of a request in seats, the unit of the server's concurrency. A small request takes one seat, and a
// list takes more according to the objects that it scans. A write with many watchers holds seats briefly after its
// response. The numbers and rules are those of Kubernetes' API priority and fairness.

export interface Work {
  /** The seats held from start to finish, at least 1. */
  readonly seats: number;
  /** The seats held for `lingerMs` after the finish, or 0. */
  readonly finalSeats: number;
  readonly lingerMs: number;
}

/** The most seats that one request takes, however long the list is. */
const requestSeatsMax = 10;
const objectsPerSeat = 100;
const watchersPerSeat = 10;
/** How long an event holds one seat for each `watchersPerSeat` watchers. */
const eventLingerMs = 5;
/** One request takes at most this fraction of its level's nominal seats. */
const levelSeatsPart = 0.15;

const bySeats: readonly Work[] = Array.from({ length: requestSeatsMax + 1 }, (_, seats) => ({
  seats: Math.max(seats, 1),
  finalSeats: 0,
  lingerMs: 0,
}));
export const oneSeat = bySeats[1] as Work;

export interface ListShape {
  /** The number of objects of the resource in all namespaces. */
  readonly stored: number;
  /** 0 means no limit. */
  readonly limit: number;
  /** With selectors, the list also scans the objects that it does not return. */
  readonly hasSelectors: boolean;
}

/** @param seatsMax the result of `requestSeatsMaxOf` */
export function listWork({ stored, limit, hasSelectors }: ListShape, seatsMax: number): Work {
  const visited = hasSelectors || limit === 0 ? stored : Math.min(limit, stored);
  const seats = Math.min(Math.max(Math.ceil(visited / objectsPerSeat), 1), seatsMax);
  return bySeats[seats] ?? oneSeat;
}

/** @param watchers the number of watchers that will receive the change */
export function writeWork(watchers: number, seatsMax: number): Work {
  if (watchers < watchersPerSeat) return oneSeat;
  const wanted = Math.ceil(watchers / watchersPerSeat);
  const finalSeats = Math.min(wanted, seatsMax);
  // With fewer seats, the duration grows so that the total work is the same.
  return { seats: 1, finalSeats, lingerMs: (wanted * eventLingerMs) / finalSeats };
}

/** @param handSize undefined for a level without queues */
export function requestSeatsMaxOf(nominalSeats: number, handSize: number | undefined): number {
  if (handSize === undefined) return requestSeatsMax;
  const ofLevel = Math.min(Math.ceil(nominalSeats * levelSeatsPart), Math.floor(nominalSeats / handSize));
  return Math.min(Math.max(ofLevel, 1), requestSeatsMax);
}

/** Returns the seats that a request holds, which is the larger of its initial and final seats. */
export function widthOf({ seats, finalSeats }: Work): number {
  return Math.max(seats, finalSeats);
}
