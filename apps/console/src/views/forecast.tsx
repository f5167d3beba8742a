import type { ReactNode } from "react";
import type { ForecastCell, ForecastMatrix, ForecastRow } from "@triarch/console-model";
import { Loaded, Panel } from "../components/panel.tsx";
import { PagedTable, Search, Table, useSelector, type Column } from "../components/table.tsx";
import { Badge, Message, ProblemText } from "../components/text.tsx";
import { timeOfDay } from "../format.ts";
import { useTopic } from "../live/use-topic.ts";

const unaffectingNamedMax = 20;

export function ForecastView(): ReactNode {
  const selector = useSelector();
  const live = useTopic("forecast", selector.selection);
  return (
    <div className="stack">
      <Panel title="What each loss would cost" tools={<Search {...selector} />}>
        <Loaded live={live}>
          {(matrix) => (
            <>
              <p className={`notice ${matrix.isOutdated ? "warning" : "neutral"}`}>
                {matrix.isOutdated && <strong>The cluster has changed, and a new forecast follows. </strong>}
                As of {timeOfDay(matrix.atMs)}: {matrix.summary}. {matrix.assumption}
              </p>
              <PagedTable
                label="Workloads against machines"
                page={matrix.workloads}
                selector={selector}
                columns={columnsOf(matrix)}
                keyOf={({ kind, namespace, name }) => `${kind}/${namespace}/${name}`}
                empty="No pod runs."
              />
              <Unaffecting matrix={matrix} />
            </>
          )}
        </Loaded>
      </Panel>
      {live.value && (
        <Panel title="What each loss would do to the files">
          <Table
            label="Claims against machines"
            rows={live.value.claims}
            columns={[
              { title: "Loss of", cell: ({ loss }) => loss },
              { title: "Claim", cell: ({ claim }) => claim },
              {
                title: "Files",
                kind: "text",
                cell: ({ files, tone }) => (
                  <Badge tone={tone}>
                    <Message text={files} />
                  </Badge>
                ),
              },
            ]}
            keyOf={({ loss, claim }) => `${loss}/${claim}`}
            empty={selector.selection.search === "" ? "No claim is tied to a machine." : "No claim matches the search."}
          />
          {live.value.claimsOmitted > 0 && (
            <p className="muted">and {live.value.claimsOmitted} more, which a search finds</p>
          )}
        </Panel>
      )}
    </div>
  );
}

/** Only the losses that affect a workload of this page get a column. */
function hasColumn(title: string, { workloads }: ForecastMatrix): boolean {
  return workloads.rows.some(({ cells }) => title in cells);
}

function Unaffecting({ matrix }: { readonly matrix: ForecastMatrix }): ReactNode {
  const titles = matrix.losses.map(({ title }) => title).filter((title) => !hasColumn(title, matrix));
  if (titles.length === 0 || matrix.workloads.rows.length === 0) return undefined;
  const more = titles.length > unaffectingNamedMax ? `, and ${titles.length - unaffectingNamedMax} more` : "";
  return (
    <p className="muted">
      These losses affect no workload in this table: {titles.slice(0, unaffectingNamedMax).join(", ")}
      {more}.
    </p>
  );
}

function columnsOf(matrix: ForecastMatrix): readonly Column<ForecastRow>[] {
  const shown = matrix.losses.filter(({ title }) => hasColumn(title, matrix));
  return [
    { title: "Name", kind: "text", cell: ({ name }) => <strong>{name}</strong> },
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
