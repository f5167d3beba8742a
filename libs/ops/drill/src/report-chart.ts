// One SVG with a shared time axis: a timeline for each member, then latency and errors.
import { scaleLinear, scaleLog, type ScaleLinear } from "d3-scale";
import { line } from "d3-shape";
import { escapeMarkup } from "./report-text.ts";
import type { DrillReport, Interval } from "./report.ts";

const [left, right, rowHeight, latencyHeight, errorsHeight, gap] = [150, 950, 38, 130, 44, 22];

type TimeScale = ScaleLinear<number, number>;

export function renderChart(report: DrillReport): string {
  const [first, last] = [report.intervals[0], report.intervals.at(-1)];
  if (first === undefined || last === undefined) return "";
  const x = scaleLinear([first.atMs, last.atMs], [left, right]).clamp(true);
  const rows = [
    ...new Set([
      ...report.cluster.members,
      ...[...report.faults, ...(report.outages ?? [])].map((fault) => fault.target),
    ]),
  ];
  const latencyTop = rows.length * rowHeight + gap;
  const errorsTop = latencyTop + latencyHeight + gap;
  const bottom = errorsTop + errorsHeight;
  return [
    `<svg viewBox="0 0 ${right + 20} ${bottom + 24}" role="img" aria-label="Roles, latency and errors over time">`,
    ...report.faults.map((fault) => box("during", x(fault.atMs), x(fault.healedAtMs), 0, bottom)),
    ...x
      .ticks(10)
      .map(
        (ms) =>
          `<path class="grid" d="M${x(ms)} 0V${bottom}"/>${label(x(ms), bottom + 16, `${ms / 1000} s`, "middle")}`,
      ),
    ...rows.flatMap((name, i) => timeline(report, name, x, i * rowHeight)),
    ...latency(report.intervals, x, latencyTop),
    ...errors(report.intervals, x, errorsTop),
    "</svg>",
  ].join("\n");
}

function timeline(
  { roles, faults, outages = [], catchUpMs }: DrillReport,
  name: string,
  x: TimeScale,
  top: number,
): string[] {
  const changes = roles.filter(({ member }) => member === name);
  return [
    label(0, top + 30, name),
    ...changes.map(({ role, atMs }, i) =>
      box(role.replace(" ", "-"), x(atMs), x(changes[i + 1]?.atMs ?? Infinity), top + 18, 16),
    ),
    ...outages
      .filter(({ target }) => target === name)
      .map(({ atMs, healedAtMs }) => box("fault", x(atMs), x(healedAtMs), top + 18, 16)),
    ...faults
      .filter(({ target }) => target === name)
      .flatMap(({ atMs, healedAtMs, kind }) => [
        box("fault", x(atMs), x(healedAtMs), top + 13, 4),
        box("recovery", x(healedAtMs), x(healedAtMs + (catchUpMs ?? 0)), top + 13, 4),
        label(x(atMs) + 2, top + 10, kind),
      ]),
  ];
}

function latency(intervals: readonly Interval[], x: TimeScale, top: number): string[] {
  const y = scaleLog([1, 10_000], [top + latencyHeight, top]).clamp(true);
  const series = (field: "writeMs" | "readMs"): string | null =>
    line<Interval>(
      ({ atMs }) => x(atMs),
      (interval) => y(interval[field] ?? 1),
    ).defined((interval) => interval[field] !== null)(intervals);
  return [
    label(0, top + latencyHeight / 2 + 4, "max latency"),
    ...[1, 10, 100, 1_000, 10_000].map((ms) => level(y(ms), ms < 1_000 ? `${ms} ms` : `${ms / 1000} s`)),
    `<path class="series read" d="${series("readMs") ?? ""}"/><path class="series write" d="${series("writeMs") ?? ""}"/>`,
  ];
}

function errors(intervals: readonly Interval[], x: TimeScale, top: number): string[] {
  const most = Math.max(1, ...intervals.map((interval) => interval.errors));
  const y = scaleLinear([0, most], [top + errorsHeight, top]);
  return [
    label(0, top + errorsHeight / 2 + 4, "errors per 100 ms"),
    ...[0, most].map((count) => level(y(count), String(count))),
    ...intervals
      .filter(({ errors }) => errors > 0)
      .map(({ atMs, errors }) => box("fault", x(atMs), x(atMs + 100), y(errors), y(0) - y(errors))),
  ];
}

function level(y: number, content: string): string {
  return `<path class="grid" d="M${left} ${y}H${right}"/>${label(left - 6, y + 4, content, "end")}`;
}

function box(style: string, from: number, to: number, top: number, height: number): string {
  return `<rect class="${style}" x="${from}" y="${top}" width="${Math.max(0, to - from)}" height="${height}"/>`;
}

function label(x: number, y: number, content: string, anchor = "start"): string {
  return `<text x="${x}" y="${y}" text-anchor="${anchor}">${escapeMarkup(content)}</text>`;
}
