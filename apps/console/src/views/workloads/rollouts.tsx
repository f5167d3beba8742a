import type { ReactNode } from "react";
import type { RolloutRow } from "@triarch/console-model";
import { ActionButton } from "../../components/action-dialog.tsx";
import { Loaded, Panel } from "../../components/panel.tsx";
import { PagedTable, Search, useSelector, type Column } from "../../components/table.tsx";
import { Badge, Meter } from "../../components/text.tsx";
import { useTopic } from "../../live/use-topic.ts";

const kinds = { deployments: "Deployment", statefulsets: "StatefulSet", daemonsets: "DaemonSet" } as const;
const tones = { Complete: "good", Progressing: "warning", Paused: "neutral", Stalled: "bad" } as const;

export function Rollouts({ namespace }: { readonly namespace: string }): ReactNode {
  const selector = useSelector();
  const live = useTopic("rollouts", { ...selector.selection, namespace });
  const mayScale = useTopic("permissions", { namespace }).value?.mayScale === true;
  const columns: readonly Column<RolloutRow>[] = [
    { title: "Name", kind: "text", cell: ({ name }) => <strong>{name}</strong> },
    { title: "Namespace", cell: (row) => row.namespace },
    { title: "Kind", cell: ({ resource }) => kinds[resource] },
    { title: "Status", cell: ({ status }) => <Badge tone={tones[status]}>{status}</Badge> },
    {
      title: "Ready",
      cell: ({ ready, desired }) => (
        <>
          <Meter done={ready} total={desired} label="Ready pods" /> {ready}/{desired}
        </>
      ),
    },
    { title: "Up to date", kind: "number", cell: ({ updated }) => updated },
    {
      title: "Actions",
      kind: "actions",
      cell: ({ resource, namespace, name, desired }) =>
        resource !== "daemonsets" && (
          <ActionButton
            action={{ kind: "scale", resource, namespace, name, replicas: desired }}
            denial={mayScale ? undefined : "Your credentials do not allow this"}
            subject={name}
          >
            Scale
          </ActionButton>
        ),
    },
  ];
  return (
    <Panel title="Rollouts" tools={<Search {...selector} />}>
      <Loaded live={live}>
        {(page) => (
          <PagedTable
            label="Rollouts"
            page={page}
            selector={selector}
            columns={columns}
            keyOf={(row) => `${row.resource}/${row.namespace}/${row.name}`}
            empty="There are no Deployments, StatefulSets or DaemonSets here."
          />
        )}
      </Loaded>
    </Panel>
  );
}
