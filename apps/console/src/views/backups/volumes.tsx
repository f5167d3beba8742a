import type { ReactNode } from "react";
import type { VolumeRow } from "@triarch/console-model";
import { Loaded, Panel } from "../../components/panel.tsx";
import { PagedTable, Search, useSelector, type Column } from "../../components/table.tsx";
import { Message, Meter } from "../../components/text.tsx";
import { dateTime } from "../../format.ts";
import { useTopic } from "../../live/use-topic.ts";

const timeOrNone = (atMs: number | undefined): ReactNode =>
  atMs === undefined ? <span className="muted">none</span> : dateTime(atMs);

const columns: readonly Column<VolumeRow>[] = [
  { title: "Claim", cell: ({ name }) => <strong>{name}</strong> },
  { title: "Namespace", cell: ({ namespace }) => namespace },
  { title: "Node", cell: ({ node }) => node },
  { title: "Use", kind: "number", cell: ({ use }) => use },
  { title: "Newest point", cell: ({ pointAtMs }) => timeOrNone(pointAtMs) },
  { title: "Saved copy", cell: ({ savedAtMs }) => timeOrNone(savedAtMs) },
  { title: "Standby", cell: ({ standby }) => standby ?? <span className="muted">none</span> },
  { title: "State", kind: "text", cell: (row) => <State row={row} /> },
];

export function Volumes(): ReactNode {
  const selector = useSelector();
  const live = useTopic("volumes", selector.selection);
  return (
    <Panel title="Volumes" tools={<Search {...selector} />}>
      <Loaded live={live}>
        {(page) => (
          <PagedTable
            label="Volumes"
            page={page}
            selector={selector}
            columns={columns}
            keyOf={({ namespace, name }) => `${namespace}/${name}`}
            empty="No claim has a volume."
          />
        )}
      </Loaded>
    </Panel>
  );
}

function State({ row: { name, restore, notes } }: { readonly row: VolumeRow }): ReactNode {
  return (
    <>
      {restore && (
        <div>
          {restore.totalBytes > 0 && (
            <Meter done={restore.doneBytes} total={restore.totalBytes} label={`Restore of ${name}`} />
          )}{" "}
          restoring: <Message text={restore.text} />
        </div>
      )}
      <Message text={notes.join("; ")} />
    </>
  );
}
