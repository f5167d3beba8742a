// A line chart, drawn by uPlot.
import { useEffect, useRef, type ReactNode } from "react";
import uPlot from "uplot";
import { useTheme } from "../theme.ts";

export interface Series {
  readonly label: string;
  /** The stylesheet has a colour of each name. */
  readonly colour: "first" | "second" | "bad";
  readonly values: readonly (number | null)[];
  /** Draws only points. */
  readonly isScatter?: boolean;
}

interface ChartProps {
  /** What a screen reader says instead. */
  readonly label: string;
  readonly x: readonly number[];
  readonly series: readonly Series[];
  /** These three must not change while the chart is shown. */
  readonly formatX: (value: number) => string;
  readonly formatY: (value: number) => string;
  readonly xSteps?: readonly number[];
  readonly xRange?: readonly [number, number];
  readonly height?: number;
}

/** `.lanes` in the stylesheet has the same margins, so that a timeline lines up with the chart below it. */
const [leftPx, rightPx] = [100, 28];

export function Chart(props: ChartProps): ReactNode {
  const { label, x, series, xRange } = props;
  const frame = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const theme = useTheme();
  useEffect(() => {
    if (frame.current === null) return undefined;
    const element = frame.current;
    const created = new uPlot(optionsOf(props, element), [[]], element);
    const observer = new ResizeObserver(() => created.setSize({ width: element.clientWidth, height: created.height }));
    observer.observe(element);
    plot.current = created;
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, [theme]);
  useEffect(() => {
    plot.current?.setData([[...x], ...series.map(({ values }) => [...values])]);
    if (xRange !== undefined) plot.current?.setScale("x", { min: xRange[0], max: xRange[1] });
  });
  return <div ref={frame} className="chart" role="img" aria-label={label} />;
}

function optionsOf(
  { series, formatX, formatY, xSteps, height = 170 }: ChartProps,
  element: HTMLElement,
): uPlot.Options {
  const style = getComputedStyle(element);
  const colourOf = (name: string): string => style.getPropertyValue(`--chart-${name}`);
  const axis = (format: (value: number) => string): uPlot.Axis => ({
    stroke: colourOf("text"),
    font: `11px ${style.fontFamily}`,
    grid: { stroke: colourOf("grid"), width: 1 },
    ticks: { show: false },
    values: (_plot, values) => values.map(format),
  });
  const legendValue = (format: (value: number) => string) => (_plot: uPlot, value: number | null) =>
    value === null ? "" : format(value);
  return {
    width: element.clientWidth,
    height,
    padding: [10, rightPx, 0, 0],
    cursor: { drag: { x: false }, y: false },
    scales: { x: { time: false }, y: { range: (_plot, _min, max) => [0, (max || 1) * 1.1] } },
    axes: [
      { ...axis(formatX), space: 80, size: 28, ...(xSteps && { incrs: [...xSteps] }) },
      { ...axis(formatY), size: leftPx },
    ],
    series: [
      { label: " ", value: legendValue(formatX) },
      ...series.map(({ label, colour, isScatter = false }): uPlot.Series => ({
        label,
        stroke: colourOf(colour),
        width: 1.75,
        value: legendValue(formatY),
        ...(isScatter && { paths: () => null, points: { show: true, size: 6, fill: colourOf(colour) } }),
      })),
    ],
  };
}
