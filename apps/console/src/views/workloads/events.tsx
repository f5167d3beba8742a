import type { ReactNode } from "react";
import type { EventRow } from "@triarch/console-model";
import { Loaded, Panel } from "../../components/panel.tsx";
import { PagedTable, Search, useSelector, type Column } from "../../components/table.tsx";
import { Badge } from "../../components/text.tsx";
import { roughDuration } from "../../format.ts";
import { useNow, useTopic } from "../../live/use-topic.ts";

export function Events({ namespace }: { readonly namespace: string }): ReactNode {
  const selector = useSelector();
  const live = useTopic("events", { ...selector.selection, namespace, pod: "" });
  const nowMs = useNow();
  const columns: readonly Column<EventRow>[] = [
    { title: "Age", kind: "number", cell: ({ atMs }) => roughDuration(nowMs - atMs) },
    {
      title: "Reason",
      cell: ({ isWarning, reason }) => <Badge tone={isWarning ? "warning" : "neutral"}>{reason}</Badge>,
    },
    { title: "Namespace", cell: (event) => event.namespace },
    { title: "Object", kind: "text", cell: ({ object }) => object },
    {
      title: "Message",
      kind: "text",
      cell: ({ message, count }) => (count > 1 ? `${message} (${count} times)` : message),
    },
  ];
  return (
    <Panel title="Events" tools={<Search {...selector} />}>
      <Loaded live={live}>
        {(page) => (
          <PagedTable
            label="Events"
            page={page}
            selector={selector}
            columns={columns}
            keyOf={({ id }) => id}
            empty="There are no recent events here."
          />
        )}
      </Loaded>
    </Panel>
  );
}
