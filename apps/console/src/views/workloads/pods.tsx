import { useState, type ReactNode } from "react";
import type { PodRow } from "@triarch/console-model";
import { Loaded, Panel } from "../../components/panel.tsx";
import { PagedTable, Search, useSelector, type Column } from "../../components/table.tsx";
import { Badge } from "../../components/text.tsx";
import { roughDuration } from "../../format.ts";
import { useNow, useTopic } from "../../live/use-topic.ts";
import { PodDialog } from "./pod-dialog.tsx";

export function Pods({ namespace, node }: { readonly namespace: string; readonly node: string }): ReactNode {
  const selector = useSelector();
  const live = useTopic("pods", { ...selector.selection, namespace, node });
  const [opened, open] = useState<PodRow>();
  const current = live.value?.rows.find((pod) => pod.namespace === opened?.namespace && pod.name === opened.name);
  const nowMs = useNow();
  const columns: readonly Column<PodRow>[] = [
    {
      title: "Pod",
      kind: "text",
      cell: (pod) => (
        <button className="link" onClick={() => open(pod)}>
          {pod.name}
        </button>
      ),
    },
    { title: "Namespace", cell: (pod) => pod.namespace },
    { title: "Status", cell: ({ status, tone }) => <Badge tone={tone}>{status}</Badge> },
    { title: "Node", cell: (pod) => pod.node || "–" },
    {
      title: "Ready",
      kind: "number",
      cell: ({ readyContainers, containers }) =>
        `${readyContainers}/${containers.filter(({ isInit }) => !isInit).length}`,
    },
    { title: "Restarts", kind: "number", cell: ({ restarts }) => restarts },
    { title: "Age", kind: "number", cell: ({ createdAtMs }) => roughDuration(nowMs - createdAtMs) },
  ];
  return (
    <Panel title={node === "" ? "Pods" : `Pods on ${node}`} tools={<Search {...selector} />}>
      <Loaded live={live}>
        {(page) => (
          <PagedTable
            label="Pods"
            page={page}
            selector={selector}
            columns={columns}
            keyOf={(pod) => `${pod.namespace}/${pod.name}`}
            empty="There are no pods here."
          />
        )}
      </Loaded>
      {live.problem?.code === "forbidden" && namespace === "" && (
        <p className="muted">If you have access to one namespace, enter it above.</p>
      )}
      {opened && <PodDialog pod={current ?? opened} onClose={() => open(undefined)} />}
    </Panel>
  );
}
