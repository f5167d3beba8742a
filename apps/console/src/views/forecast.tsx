import type { ReactNode } from "react";
import type { ForecastCell, ForecastMatrix, ForecastRow } from "@triarch/console-model";
import { Loaded, Panel } from "../components/panel.tsx";
import { PagedTable, Search, Table, useSelector, type Column } from "../components/table.tsx";
import { Badge, ProblemText } from "../components/text.tsx";
import { useTopic } from "../live/use-topic.ts";

export function ForecastView(): ReactNode {
  const selector = useSelector();
  const live = useTopic("forecast", selector.selection);
  return (
    <div className="stack">
      <Panel title="What each loss would cost" tools={<Search {...selector} />}>
        <Loaded live={live}>
          {(matrix) => (
            <>
              <p className="notice neutral">
                Summary: {matrix.summary}. {matrix.assumption}
              </p>
              <PagedTable
                label="Workloads against machines"
                page={matrix.workloads}
                selector={selector}
                columns={columnsOf(matrix)}
                keyOf={({ kind, namespace, name }) => `${kind}/${namespace}/${name}`}
                empty="No pod runs."
              />
            </>
          )}
        </Loaded>
      </Panel>
      {live.value && (
        <Panel title="Claims without a second copy">
          <Table
            label="Claims without a second copy"
            rows={live.value.losses.filter(({ claims }) => claims.length > 0)}
            columns={[
              { title: "Lost with", cell: ({ title }) => title },
              { title: "Claims", kind: "text", cell: ({ claims }) => claims.join(", ") },
            ]}
            keyOf={({ title }) => title}
            empty="No claim is tied to a machine."
          />
        </Panel>
      )}
    </div>
  );
}

/** Only the losses that affect a workload of this page get a column. */
function columnsOf({ losses, workloads }: ForecastMatrix): readonly Column<ForecastRow>[] {
  const shown = losses.filter(({ title }) => workloads.rows.some(({ cells }) => title in cells));
  return [
    { title: "Name", cell: ({ name }) => <strong>{name}</strong> },
    { title: "Namespace", cell: ({ namespace }) => namespace },
    { title: "Kind", cell: ({ kind }) => kind },
    ...shown.map(({ title }): Column<ForecastRow> => ({
      title,
      kind: "text",
      cell: ({ cells }) => <Outcome cell={cells[title]} />,
    })),
  ];
}

function Outcome({ cell }: { readonly cell: ForecastCell | undefined }): ReactNode {
  if (cell === undefined) return <span className="muted">unaffected</span>;
  const badge = <Badge tone={cell.tone}>{cell.text}</Badge>;
  if (cell.causes.length === 0) return badge;
  return (
    <details>
      <summary>{badge}</summary>
      {cell.causes.map((cause) => (
        <p key={cause.code}>
          <ProblemText problem={cause} />
        </p>
      ))}
    </details>
  );
}
