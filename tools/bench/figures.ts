// Medians, number formatting and aligned tables.

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((left, right) => left - right);
  return sorted[sorted.length >> 1] ?? 0;
}

/**
 * A 95 % confidence interval of the median, from the sign test, which assumes no distribution.
 *
 * @returns undefined for fewer than six values, whose whole range has a lower confidence
 */
export function medianInterval(values: readonly number[]): readonly [number, number] | undefined {
  const sorted = values.toSorted((left, right) => left - right);
  // The number of values below the true median is binomial. `rank` grows while its lower tail is within 2.5 %.
  let rank = 0;
  let probability = 0.5 ** sorted.length;
  let tail = probability;
  while (tail <= 0.025 && rank < sorted.length / 2) {
    rank++;
    probability *= (sorted.length - rank + 1) / rank;
    tail += probability;
  }
  const low = sorted[rank - 1];
  const high = sorted[sorted.length - rank];
  return low === undefined || high === undefined ? undefined : [low, high];
}

export function worst(values: readonly number[]): number {
  return Math.max(...values);
}

/** The lowest and the highest value. */
export function range(values: readonly number[]): string {
  return `${short(Math.min(...values))} to ${short(Math.max(...values))}`;
}

/** Three significant figures, no exponent. */
export function short(value: number): string {
  if (!Number.isFinite(value)) return "never";
  if (Math.abs(value) >= 100) return value.toLocaleString("en-US", { maximumFractionDigits: 0 });
  return value.toPrecision(3);
}

/** The first column is left-aligned, the others are right-aligned. */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = [head, ...rows];
  const widths = head.map((_, column) => Math.max(...lines.map((line) => (line[column] ?? "").length)));
  const pad = (cell: string, column: number): string =>
    column === 0 ? cell.padEnd(widths[column] ?? 0) : cell.padStart(widths[column] ?? 0);
  return lines.map((line) => line.map(pad).join("   ").trimEnd()).join("\n");
}

/** Prints one line of progress to stderr. */
export function progress(text: string): void {
  process.stderr.write(`  ${text}\n`);
}
