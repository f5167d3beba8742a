// Each member's role and faults over time, above the latency of the drill's requests.
import type { ReactNode } from "react";
import type { Span, Timeline } from "@triarch/console-model";
import { Chart } from "../../components/chart.tsx";
import { milliseconds } from "../../format.ts";

const roleTones: Readonly<Record<string, string>> = {
  leader: "accent",
  follower: "good",
  "no leader": "warning",
  unreachable: "bad",
};
/** The axis of a drill that has just begun leaves room to grow. */
const spanMsMin = 8_000;
/** A shorter span has no room for its label. */
const labelledShareMin = 0.07;
const seconds = (ms: number): string => `${Number((ms / 1_000).toFixed(1))} s`;

export function TimelineChart({ timeline: { lanes, intervals, untilMs } }: { readonly timeline: Timeline }): ReactNode {
  const spanMs = Math.max(spanMsMin, untilMs);
  const isWide = (span: Span): boolean => (span.untilMs - span.fromMs) / spanMs > labelledShareMin;
  const bar = (span: Span, className: string): ReactNode => (
    <li
      key={`${className} ${span.fromMs}`}
      className={className}
      title={`${span.label}, from ${seconds(span.fromMs)} to ${seconds(span.untilMs)}`}
      style={{ left: `${(100 * span.fromMs) / spanMs}%`, width: `${(100 * (span.untilMs - span.fromMs)) / spanMs}%` }}
    >
      <span className={className === "fault" || isWide(span) ? undefined : "visually-hidden"}>{span.label}</span>
    </li>
  );
  return (
    <>
      <div className="lanes">
        {lanes.map(({ name, roles, faults }) => (
          <div key={name} className="lane">
            <strong title={name}>{name}</strong>
            <ol aria-label={`Timeline of ${name}`}>
              {roles.map((span) => bar(span, `role ${roleTones[span.label] ?? "neutral"}`))}
              {faults.map((span) => bar(span, "fault"))}
            </ol>
          </div>
        ))}
      </div>
      <Chart
        label="The highest latency of writes and reads in each 100 ms, and failed requests"
        x={intervals.map(({ atMs }) => atMs)}
        xRange={[0, spanMs]}
        formatX={seconds}
        formatY={milliseconds}
        series={[
          { label: "write", colour: "first", values: intervals.map(({ writeMs }) => writeMs) },
          { label: "read", colour: "second", values: intervals.map(({ readMs }) => readMs) },
          {
            label: "a request failed",
            colour: "bad",
            isScatter: true,
            values: intervals.map(({ errors }) => (errors > 0 ? 0 : null)),
          },
        ]}
      />
    </>
  );
}
