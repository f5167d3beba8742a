import { useState, type ReactNode } from "react";
import type { Action, Backups } from "@triarch/console-model";
import { ActionButton } from "../../components/action-dialog.tsx";
import { Empty, Loaded, Panel } from "../../components/panel.tsx";
import { Table } from "../../components/table.tsx";
import { Command } from "../../components/text.tsx";
import { dateTime } from "../../format.ts";
import { useAdministratorDenial, useShell } from "../../live/shell-context.ts";
import { useTopic } from "../../live/use-topic.ts";
import { hrefOf, useRoute } from "../../route.ts";
import { Compare } from "./compare.tsx";
import { ObjectHistory } from "./object-history.tsx";
import { typedChoice } from "./point-choice.ts";
import { Restore } from "./restore.tsx";
import { TimeAxis } from "./time-axis.tsx";
import { Volumes } from "./volumes.tsx";

const tabs = [
  { path: "restore", title: "Restore a namespace", Tab: Restore },
  { path: "compare", title: "Compare", Tab: Compare },
  { path: "history", title: "Object history", Tab: ObjectHistory },
] as const;

const saveAction = (): Action => ({
  kind: "save",
  file: `triarch-${dateTime(Date.now()).replace(" ", "T").replaceAll(":", "")}.db`,
});

export function BackupsView(): ReactNode {
  const live = useTopic("backups", {});
  const { overview, commands } = useShell();
  const { tab } = useRoute();
  const current = tabs.find(({ path }) => path === tab) ?? tabs[0];
  const [choice, choose] = useState(() => typedChoice("latest"));
  const save = (
    <ActionButton action={saveAction} denial={useAdministratorDenial()} isPrimary>
      Save a snapshot
    </ActionButton>
  );
  const snapshots = live.value?.snapshots ?? [];
  return (
    <div className="stack">
      <Panel title="Restorable windows" tools={save}>
        <Loaded live={live}>
          {(backups) =>
            backups.windows.length === 0 ? (
              <>
                <Empty>{backups.location} has no scheduled backups. This makes every second restorable:</Empty>
                <Command text="triarch snapshot schedule --continuous" />
              </>
            ) : (
              <>
                <TimeAxis backups={backups} point={choice.point} onChoose={choose} />
                <p className="muted">
                  {[backups.location, overview.value?.backups ?? [], ...backups.notes].flat().join(" · ")}
                </p>
              </>
            )
          }
        </Loaded>
      </Panel>
      {snapshots.length > 0 && commands && (
        <>
          <nav className="tabs" aria-label="Backups">
            {tabs.map(({ path, title }) => (
              <a key={path} href={hrefOf(`backups/${path}`)} aria-current={path === current.path ? "page" : undefined}>
                {title}
              </a>
            ))}
          </nav>
          <current.Tab commands={commands} choice={choice} onChoose={choose} />
          <Panel title="Snapshots">
            <div className="bounded">
              <Table
                label="Snapshots"
                rows={snapshots}
                keyOf={({ server, name }) => `${server}/${name}`}
                empty=""
                columns={[
                  { title: "Taken", cell: ({ atMs }) => dateTime(atMs) },
                  { title: "File", cell: ({ server, name }) => (server === "" ? name : `${server}: ${name}`) },
                  { title: "Revision", kind: "number", cell: ({ revision }) => revision },
                  { title: "Size", kind: "number", cell: ({ size }) => size },
                ]}
              />
            </div>
          </Panel>
        </>
      )}
      {live.value && live.value.saved.length > 0 && <Saved saved={live.value.saved} />}
      <Volumes />
    </div>
  );
}

function Saved({ saved }: Pick<Backups, "saved">): ReactNode {
  return (
    <Panel title="Saved snapshots">
      <p className="muted">
        These belong to no schedule. To restore one, pass its file to <code>triarch snapshot restore</code>.
      </p>
      <div className="bounded">
        <Table
          label="Saved snapshots"
          rows={saved}
          keyOf={({ file }) => file}
          empty=""
          columns={[
            { title: "Saved", cell: ({ atMs }) => dateTime(atMs) },
            { title: "File", kind: "text", cell: ({ file }) => file },
            { title: "Size", kind: "number", cell: ({ size }) => size },
          ]}
        />
      </div>
    </Panel>
  );
}
