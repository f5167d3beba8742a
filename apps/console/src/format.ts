const units = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["min", 60_000],
  ["s", 1_000],
] as const;

/** In the largest unit of which there are at least two. */
export function roughDuration(ms: number): string {
  const [unit, size] = units.find(([, size]) => ms >= 2 * size) ?? ["s", 1_000];
  return `${Math.max(0, Math.floor(ms / size))} ${unit}`;
}

/** The browser's local time as `2026-12-26 14:03:00`. */
export function dateTime(atMs: number): string {
  const offsetMs = new Date(atMs).getTimezoneOffset() * 60_000;
  return new Date(atMs - offsetMs).toISOString().slice(0, 19).replace("T", " ");
}

/** As `2026-12-26 14:03:00 +01:00`, which is the same instant wherever it is pasted. */
export function zonedDateTime(atMs: number): string {
  const offsetMinutes = -new Date(atMs).getTimezoneOffset();
  const offset = new Date(Math.abs(offsetMinutes) * 60_000).toISOString().slice(11, 16);
  return `${dateTime(atMs)} ${offsetMinutes < 0 ? "-" : "+"}${offset}`;
}

export function timeOfDay(atMs: number): string {
  return dateTime(atMs).slice(11);
}

export function milliseconds(ms: number | null | undefined): string {
  if (ms === null || ms === undefined) return "–";
  return ms >= 1_000 ? `${Number((ms / 1_000).toFixed(1))} s` : `${Number(ms.toFixed(ms < 10 ? 1 : 0))} ms`;
}

export function counted(count: number, noun: string): string {
  return `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
}
