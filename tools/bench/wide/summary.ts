// The report of the wide benchmark. A ratio is the peer's value divided by triarch's, so below 1 triarch is worse.
import { ratioInterval, short, table } from "../figures.ts";

export interface Figures {
  /** Of a call in the loop, like the next two. */
  readonly wallMs: number;
  readonly cpuMs: number;
  /** 0 if another program makes the requests. */
  readonly bytes: number;
  readonly firstMs: number;
  readonly afterSilenceMs: number;
}

export interface Row {
  readonly name: string;
  readonly scale: number;
  readonly ours: Figures;
  readonly peer: Figures;
  /** Only of a slow row; see `replay.ts`. */
  readonly floor?: Pick<Figures, "wallMs" | "cpuMs">;
}

const slowRatio = 0.9;
const lateMs = 100;
const largeFactor = 1.2;

function ratioOf({ ours, peer }: Row, figure: keyof Figures): number {
  return peer[figure] / ours[figure];
}

export function meanOf(rows: readonly Row[], figure: keyof Figures): number {
  return ratioInterval(rows.map((row) => ratioOf(row, figure))).ratio;
}

export function isSlow(row: Row): boolean {
  return Math.min(ratioOf(row, "wallMs"), ratioOf(row, "cpuMs")) < slowRatio;
}

/** The rows that miss each target. */
export function missesOf(rows: readonly Row[]): Readonly<Record<string, readonly Row[]>> {
  return {
    [`wall time below ${slowRatio}`]: rows.filter((row) => ratioOf(row, "wallMs") < slowRatio),
    [`CPU below ${slowRatio}`]: rows.filter((row) => ratioOf(row, "cpuMs") < slowRatio),
    [`first call over ${lateMs} ms later`]: rows.filter(({ ours, peer }) => ours.firstMs - peer.firstMs > lateMs),
    [`response over ${largeFactor} times as large`]: rows.filter(
      ({ ours, peer }) => ours.bytes > largeFactor * peer.bytes,
    ),
  };
}

/** The slowest row comes first. */
export function report(rows: readonly Row[]): string {
  const figures = ["wallMs", "cpuMs", "firstMs", "afterSilenceMs"] as const;
  const cells = rows
    .toSorted((left, right) => ratioOf(left, "wallMs") - ratioOf(right, "wallMs"))
    .map((row) => [
      `${row.name} ×${row.scale}`,
      ...figures.flatMap((figure) => [short(row.ours[figure]), ratioOf(row, figure).toFixed(2)]),
      ...(row.ours.bytes === 0 ? ["", ""] : [short(row.ours.bytes), ratioOf(row, "bytes").toFixed(2)]),
      ...(row.floor === undefined ? [] : [short(row.floor.wallMs), short(row.floor.cpuMs)]),
    ]);
  const means = ["geometric mean", ...figures.flatMap((figure) => ["", meanOf(rows, figure).toFixed(2)])];
  const head = ["", ...["ms", "CPU, ms", "first, ms", "after silence, ms", "bytes"].flatMap((name) => [name, "ratio"])];
  const misses = Object.entries(missesOf(rows)).map(([name, { length }]) => `${name}: ${length} of ${rows.length}`);
  return [table([...head, "floor, ms", "its CPU, ms"], [...cells, means]), "", ...misses].join("\n");
}
