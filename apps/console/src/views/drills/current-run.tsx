// The drill that this console runs or ran last: its timeline, then its checks and figures.
import type { ReactNode } from "react";
import type { DrillOutcome, DrillRun, Topics } from "@triarch/console-model";
import { Empty, Panel } from "../../components/panel.tsx";
import { Table } from "../../components/table.tsx";
import { Badge } from "../../components/text.tsx";
import { useShell } from "../../live/shell-context.ts";
import { useConnection } from "../../live/use-topic.ts";
import { ResultBadge } from "./result-badge.tsx";
import { TimelineChart } from "./timeline.tsx";

export function CurrentRun({ run }: { readonly run: DrillRun }): ReactNode {
  const { name, timeline, report } = run;
  const isRunning = useShell().jobs.some(({ id, state }) => id === run.job && state === "running");
  const tools = report ? (
    <>
      <ResultBadge result={report.result} />
      <Download run={run} format="html" />
      <Download run={run} format="json" />
    </>
  ) : run.isStopped ? (
    <Badge tone="neutral">stopped</Badge>
  ) : (
    isRunning && <Badge tone="accent">running</Badge>
  );
  return (
    <Panel title={`Drill ${name}`} tools={tools}>
      {timeline.lanes.length > 0 && <TimelineChart timeline={timeline} />}
      {timeline.lanes.length === 0 && (
        <Empty>{isRunning ? "The timeline appears when the drill's load starts." : "This run has no timeline."}</Empty>
      )}
      {report && <Outcome report={report} />}
    </Panel>
  );
}

function Outcome({ report }: { readonly report: DrillOutcome }): ReactNode {
  const { leaderBefore, leaderAfter, checks, figures } = report;
  const leader = leaderBefore === leaderAfter ? leaderBefore : `${leaderBefore}, then ${leaderAfter}`;
  return (
    <div className="columns">
      <Table
        label="Checks"
        rows={checks}
        keyOf={({ name }) => name}
        empty=""
        columns={[
          {
            title: "Check",
            kind: "text",
            cell: ({ name, detail }) => (
              <>
                {name} <span className="muted">{detail}</span>
              </>
            ),
          },
          { title: "Result", cell: ({ result }) => <ResultBadge result={result} /> },
        ]}
      />
      <div className="bounded">
        <Table
          label="Figures"
          rows={leader === "" ? figures : [{ label: "leader", value: leader }, ...figures]}
          keyOf={({ label }) => label}
          empty="Nothing was measured."
          columns={[
            { title: "Measured", cell: ({ label }) => label },
            { title: "Value", kind: "number", cell: ({ value }) => value },
          ]}
        />
      </div>
    </div>
  );
}

function Download({ run, format }: { readonly run: DrillRun; readonly format: "html" | "json" }): ReactNode {
  const connection = useConnection();
  const download = (): void => {
    const unsubscribe = connection.subscribe("drillReport", { job: run.job }, (response) => {
      unsubscribe();
      if (response.type === "problem") return;
      const content = (response.value as Topics["drillReport"]["value"])[format];
      const href = URL.createObjectURL(new Blob([content], { type: "application/octet-stream" }));
      Object.assign(document.createElement("a"), { href, download: `${run.name}.${format}` }).click();
      URL.revokeObjectURL(href);
    });
  };
  return (
    <button className="small" onClick={download}>
      {format === "html" ? "Download report" : "JSON"}
    </button>
  );
}
