// A point as its field shows it, and as the console gets it. A picked point is never read back from its text.
import { typedPoint, type FixedPoint, type Point } from "@triarch/console-model";
import { zonedDateTime } from "../../format.ts";

export interface PointChoice {
  readonly text: string;
  readonly point: Point;
}

export function typedChoice(text: string): PointChoice {
  return { text, point: typedPoint(text, new Intl.DateTimeFormat().resolvedOptions().timeZone) };
}

export function pickedChoice(point: FixedPoint): PointChoice {
  return { text: point.kind === "time" ? zonedDateTime(Date.parse(point.instant)) : String(point.revision), point };
}

export function pointText(point: FixedPoint | "now"): string {
  if (point === "now") return point;
  return point.kind === "time" ? zonedDateTime(Date.parse(point.instant)) : `revision ${point.revision}`;
}
