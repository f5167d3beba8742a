import type { ReactNode } from "react";
import { Chart } from "../../components/chart.tsx";
import { Empty, Loaded, Panel } from "../../components/panel.tsx";
import { milliseconds, timeOfDay } from "../../format.ts";
import { useTopic } from "../../live/use-topic.ts";

const timeStepsMs = [5_000, 10_000, 15_000, 30_000, 60_000, 120_000, 300_000, 3_600_000, 86_400_000];
const perSecond = (value: number): string => `${Number(value.toFixed(value < 10 ? 1 : 0))}/s`;

export function Traffic(): ReactNode {
  const live = useTopic("traffic", {});
  const last = live.value?.at(-1);
  const rate = last && perSecond(last.requestsPerSecond);
  const latency = last && `median ${milliseconds(last.p50Ms)}, p99 ${milliseconds(last.p99Ms)}`;
  const common = { x: live.value?.map(({ atMs }) => atMs) ?? [], formatX: timeOfDay, xSteps: timeStepsMs };
  const measuring = <Empty>Measuring. The chart begins when the console is opened.</Empty>;
  return (
    <div className="columns">
      <Panel title="Requests" tools={<span className="figure">{rate}</span>}>
        <Loaded live={live}>
          {(points) =>
            points.length < 2 ? (
              measuring
            ) : (
              <Chart
                {...common}
                label={`Requests over time, now ${rate}`}
                formatY={perSecond}
                series={[
                  { label: "all servers", colour: "first", values: points.map((point) => point.requestsPerSecond) },
                ]}
              />
            )
          }
        </Loaded>
      </Panel>
      <Panel title="Latency" tools={<span className="figure">{latency}</span>}>
        <Loaded live={live}>
          {(points) =>
            points.length < 2 ? (
              measuring
            ) : (
              <Chart
                {...common}
                label={`Latency over time, now ${latency}`}
                formatY={milliseconds}
                series={[
                  { label: "median", colour: "first", values: points.map(({ p50Ms }) => p50Ms) },
                  { label: "p99", colour: "second", values: points.map(({ p99Ms }) => p99Ms) },
                ]}
              />
            )
          }
        </Loaded>
      </Panel>
    </div>
  );
}
