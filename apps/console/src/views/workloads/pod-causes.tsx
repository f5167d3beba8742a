// Why a pod is as it is: its containers' states, and its events.
import type { ReactNode } from "react";
import type { PodRow } from "@triarch/console-model";
import { Loaded } from "../../components/panel.tsx";
import { Table } from "../../components/table.tsx";
import { Badge } from "../../components/text.tsx";
import { roughDuration } from "../../format.ts";
import { useNow, useTopic } from "../../live/use-topic.ts";

export function PodCauses({ pod }: { readonly pod: PodRow }): ReactNode {
  const events = useTopic("events", { search: "", page: 0, namespace: pod.namespace, pod: pod.name });
  const nowMs = useNow();
  return (
    <>
      <p>
        <Badge tone={pod.tone}>{pod.status}</Badge> {pod.message}
      </p>
      <Table
        label="Containers"
        rows={pod.containers}
        keyOf={({ name }) => name}
        empty=""
        columns={[
          { title: "Container", cell: ({ name, isInit }) => (isInit ? `${name} (init)` : name) },
          { title: "State", cell: ({ state, tone }) => <Badge tone={tone}>{state}</Badge> },
          { title: "Reason", kind: "text", cell: ({ message }) => message },
          { title: "Restarts", kind: "number", cell: ({ restarts }) => restarts },
        ]}
      />
      <Loaded live={events}>
        {({ rows }) => (
          <div className="bounded">
            <Table
              label="Events of the pod"
              rows={rows}
              keyOf={({ id }) => id}
              empty="The pod has no recent events."
              columns={[
                { title: "Age", kind: "number", cell: ({ atMs }) => roughDuration(nowMs - atMs) },
                {
                  title: "Event",
                  cell: ({ isWarning, reason }) => <Badge tone={isWarning ? "warning" : "neutral"}>{reason}</Badge>,
                },
                { title: "Message", kind: "text", cell: ({ message }) => message },
              ]}
            />
          </div>
        )}
      </Loaded>
    </>
  );
}
