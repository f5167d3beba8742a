// The runs of one drill, and the trend of its figures.
import type { ReactNode } from "react";
import type { DrillScenario } from "@triarch/console-model";
import { Chart } from "../../components/chart.tsx";
import { Empty, Panel } from "../../components/panel.tsx";
import { Table } from "../../components/table.tsx";
import { dateTime, milliseconds } from "../../format.ts";
import { ResultBadge } from "./result-badge.tsx";

export function History({ scenario: { name, history } }: { readonly scenario: DrillScenario }): ReactNode {
  const runs = history.toReversed();
  return (
    <Panel title={`History of ${name}`}>
      <div className="columns">
        <div className="bounded">
          <Table
            label="Runs"
            rows={history}
            keyOf={({ atMs }) => String(atMs)}
            empty=""
            columns={[
              { title: "Started", cell: ({ atMs }) => dateTime(atMs) },
              {
                title: "Result",
                kind: "text",
                cell: ({ result, message }) => (
                  <>
                    <ResultBadge result={result} /> {message}
                  </>
                ),
              },
              { title: "Write gap", kind: "number", cell: ({ longestGapMs }) => milliseconds(longestGapMs) },
              { title: "New leader", kind: "number", cell: ({ timeToLeaderMs }) => milliseconds(timeToLeaderMs) },
            ]}
          />
        </div>
        {runs.length < 2 ? (
          <Empty>A trend appears after the second run.</Empty>
        ) : (
          <Chart
            label="The write gap and the time to a new leader of each run"
            x={runs.map((_run, i) => i + 1)}
            xSteps={[1, 2, 5, 10, 25]}
            formatX={(run) => `run ${run}`}
            formatY={milliseconds}
            series={[
              { label: "write gap", colour: "first", values: runs.map(({ longestGapMs }) => longestGapMs) },
              { label: "new leader", colour: "second", values: runs.map(({ timeToLeaderMs }) => timeToLeaderMs) },
            ]}
          />
        )}
      </div>
    </Panel>
  );
}
