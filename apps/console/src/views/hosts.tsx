import type { ReactNode } from "react";
import type { HostRow, Hosts } from "@triarch/console-model";
import { ActionButton } from "../components/action-dialog.tsx";
import { Empty, Loaded, Panel } from "../components/panel.tsx";
import { PagedTable, Search, Table, useSelector, type Column } from "../components/table.tsx";
import { Badge, Message, Meter } from "../components/text.tsx";
import { dateTime, roughDuration } from "../format.ts";
import { useAdministratorDenial } from "../live/shell-context.ts";
import { useNow, useTopic } from "../live/use-topic.ts";

const expiresSoonMs = 30 * 86_400_000;

export function HostsView(): ReactNode {
  const selector = useSelector();
  const live = useTopic("hosts", selector.selection);
  const denial = useAdministratorDenial();
  const columns: readonly Column<HostRow>[] = [
    { title: "Host", cell: ({ name }) => <strong>{name}</strong> },
    { title: "Role", cell: ({ role }) => role },
    { title: "State", kind: "text", cell: (host) => <HostState host={host} /> },
    { title: "Address", cell: ({ address }) => address },
    { title: "Zone", cell: ({ zone }) => zone || "–" },
    {
      title: "Version",
      cell: ({ version, installedVersion }) => (
        <>
          {version || "–"}{" "}
          {installedVersion !== undefined && <Badge tone="accent">{installedVersion} is installed</Badge>}
        </>
      ),
    },
    { title: "Certificates expire", cell: (host) => <Expiry atMs={host.certificatesExpireAtMs} /> },
    {
      title: "Actions",
      kind: "actions",
      cell: ({ name, maintenance }) => (
        <ActionButton
          action={{ kind: "maintenance", host: name, isOn: maintenance === undefined }}
          denial={denial}
          subject={name}
        >
          {maintenance === undefined ? "Maintenance" : "End maintenance"}
        </ActionButton>
      ),
    },
  ];
  return (
    <div className="stack">
      <Panel title="Hosts" tools={<Search {...selector} />}>
        <Loaded live={live}>
          {({ hosts }) => (
            <PagedTable
              label="Hosts"
              page={hosts}
              selector={selector}
              columns={columns}
              keyOf={({ name }) => name}
              empty="No host has reported yet."
            />
          )}
        </Loaded>
      </Panel>
      {live.value && (
        <div className="columns">
          <Operations operations={live.value.operations} />
          <Settings settings={live.value.settings} />
        </div>
      )}
    </div>
  );
}

function HostState({ host: { tone, state, maintenance, message } }: { readonly host: HostRow }): ReactNode {
  return (
    <>
      <Badge tone={tone}>{state}</Badge>{" "}
      {maintenance !== undefined && <Badge tone="warning">maintenance: {maintenance}</Badge>} <Message text={message} />
    </>
  );
}

function Expiry({ atMs }: { readonly atMs: number | undefined }): ReactNode {
  const nowMs = useNow();
  if (atMs === undefined) return "–";
  if (atMs < nowMs) return <Badge tone="bad">expired</Badge>;
  const text = <span title={dateTime(atMs)}>in {roughDuration(atMs - nowMs)}</span>;
  return atMs - nowMs < expiresSoonMs ? <Badge tone="warning">{text}</Badge> : text;
}

function Operations({ operations }: Pick<Hosts, "operations">): ReactNode {
  return (
    <Panel title="Upgrades and rotations">
      {operations === undefined && <Empty>The Cluster object cannot be read.</Empty>}
      {operations?.length === 0 && (
        <Empty>
          None has run. See <code>triarch upgrade</code> and <code>triarch certs rotate-ca</code>.
        </Empty>
      )}
      {operations?.map(({ title, phase, tone, message, progress }) => (
        <div key={title} className="operation">
          <strong>{title}</strong> <Badge tone={tone}>{phase}</Badge>
          {progress && <Meter {...progress} label={title} />}
          <p className="muted">
            <Message text={message} />
          </p>
        </div>
      ))}
    </Panel>
  );
}

function Settings({ settings }: Pick<Hosts, "settings">): ReactNode {
  return (
    <Panel title="Shared settings">
      <Table
        label="Shared settings"
        rows={settings ?? []}
        keyOf={({ name }) => name}
        empty={settings === undefined ? "The Cluster object cannot be read." : "Every setting has its default."}
        columns={[
          { title: "Setting", cell: ({ name }) => <code>{name}</code> },
          { title: "Value", kind: "text", cell: ({ value }) => value },
        ]}
      />
    </Panel>
  );
}
