// Medians, number formatting and aligned tables.

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((left, right) => left - right);
  return sorted[sorted.length >> 1] ?? 0;
}

/** The 97.5th percentile of Student's t distribution, for 1 to 9 degrees of freedom. */
const studentT = [12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262];

/** The geometric mean of independent ratios, with its 95 % confidence interval if there are at least two. */
export function ratioInterval(ratios: readonly number[]): { ratio: number; interval?: readonly [number, number] } {
  const logs = ratios.map(Math.log);
  const mean = logs.reduce((sum, log) => sum + log, 0) / logs.length;
  const degrees = logs.length - 1;
  if (degrees < 1) return { ratio: Math.exp(mean) };
  const variance = logs.reduce((sum, log) => sum + (log - mean) ** 2, 0) / degrees;
  const margin = (studentT[degrees - 1] ?? 1.96 + 2.7 / degrees) * Math.sqrt(variance / logs.length);
  return { ratio: Math.exp(mean), interval: [Math.exp(mean - margin), Math.exp(mean + margin)] };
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
