// The restorable windows and the snapshots on one axis. A slider over it chooses a point.
import type { ReactNode } from "react";
import { scaleTime } from "d3-scale";
import type { Backups, Point } from "@triarch/console-model";
import { dateTime, timeOfDay, zonedDateTime } from "../../format.ts";
import { pickedChoice, type PointChoice } from "./point-choice.ts";

interface TimeAxisProps {
  readonly backups: Backups;
  readonly point: Point;
  readonly onChoose: (choice: PointChoice) => void;
}

const dayMs = 86_400_000;

export function TimeAxis({ backups: { windows, snapshots }, point, onChoose }: TimeAxisProps): ReactNode {
  const fromMs = Math.min(...windows.map((window) => window.fromMs));
  const untilMs = Math.max(fromMs + 1_000, ...windows.map((window) => window.untilMs));
  const x = scaleTime([fromMs, untilMs], [0, 100]);
  const chosenMs = sliderTimeMs(point) ?? untilMs;
  const [firstSecond, lastSecond] = [Math.ceil(fromMs / 1_000), Math.floor(untilMs / 1_000)];
  const label = (atMs: number): string => (untilMs - fromMs > dayMs ? dateTime(atMs).slice(5, 16) : timeOfDay(atMs));
  return (
    <div className="axis">
      <div className="track">
        {windows.map((window, i) => (
          <div
            key={i}
            className="window"
            title={`${dateTime(window.fromMs)} to ${dateTime(window.untilMs)}`}
            style={{ left: `${x(window.fromMs)}%`, width: `${x(window.untilMs) - x(window.fromMs)}%` }}
          />
        ))}
        {snapshots.map(({ server, name, atMs }) => (
          <div key={`${server}/${name}`} className="snapshot" style={{ left: `${x(atMs)}%` }} />
        ))}
        <input
          type="range"
          aria-label="Point in time"
          aria-valuetext={zonedDateTime(chosenMs)}
          min={firstSecond}
          max={Math.max(firstSecond, lastSecond)}
          value={Math.round(chosenMs / 1_000)}
          onChange={({ target }) =>
            onChoose(pickedChoice({ kind: "time", instant: new Date(target.valueAsNumber * 1_000).toISOString() }))
          }
        />
      </div>
      <div className="ticks">
        {x.ticks(4).map((date) => (
          <span key={date.getTime()} style={{ left: `${x(date)}%` }}>
            {label(date.getTime())}
          </span>
        ))}
      </div>
      <p className="legend muted">
        <span>
          <i className="window" /> every second can be restored
        </span>
        <span>
          <i className="snapshot" /> snapshot
        </span>
        <span>
          {dateTime(fromMs)} to {zonedDateTime(untilMs)}
        </span>
      </p>
    </div>
  );
}

/** For typed text this only places the slider. The console reads the text itself. */
function sliderTimeMs(point: Point): number | undefined {
  if (point.kind === "time") return Date.parse(point.instant);
  return point.kind === "typed" && /^\d{4}-/.test(point.text) ? Date.parse(point.text) || undefined : undefined;
}
