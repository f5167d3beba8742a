// Restores a namespace. The button appears only below a preview, and restores the point that the preview read.
import { useState, type ReactNode } from "react";
import { previewCommand, type CommandContext, type Topics } from "@triarch/console-model";
import { ActionButton } from "../../components/action-dialog.tsx";
import { Loaded, Panel } from "../../components/panel.tsx";
import { Badge, Command } from "../../components/text.tsx";
import { useAdministratorDenial } from "../../live/shell-context.ts";
import { useTopic } from "../../live/use-topic.ts";
import { Field, FindingsTable, pointHint, QueryForm, type TabProps } from "./query.tsx";

export function Restore({ commands, point, onChoose }: TabProps): ReactNode {
  const [namespace, setNamespace] = useState("");
  const fields = (
    <>
      <Field label="Namespace" hint="" value={namespace} onChange={setNamespace} />
      <Field label="As it was at" hint={pointHint} value={point} onChange={onChoose} />
    </>
  );
  return (
    <Panel title="Restore a namespace">
      <p className="muted">
        Choose a point before its deletion began. The history of the resource <code>namespace</code> shows when that
        was.
      </p>
      <QueryForm params={{ namespace: namespace.trim(), point }} button="Preview" fields={fields}>
        {(params) => <Preview params={params} commands={commands} />}
      </QueryForm>
    </Panel>
  );
}

function Preview({
  params,
  commands,
}: {
  readonly params: Topics["preview"]["params"];
  readonly commands: CommandContext;
}): ReactNode {
  const denial = useAdministratorDenial();
  const { namespace } = params;
  return (
    <Loaded live={useTopic("preview", params)}>
      {(preview) => (
        <>
          <FindingsTable
            label="Preview"
            findings={preview}
            empty=""
            columns={[
              { title: "Object", cell: ({ label }) => label },
              { title: "Outcome", kind: "text", cell: ({ outcome }) => <Outcome outcome={outcome} /> },
            ]}
          />
          <Command text={previewCommand(commands, preview.point, namespace)} />
          <div className="buttons">
            <ActionButton action={{ kind: "restore", namespace, point: preview.point }} denial={denial} isPrimary>
              {`Restore ${namespace}`}
            </ActionButton>
          </div>
        </>
      )}
    </Loaded>
  );
}

function Outcome({ outcome }: { readonly outcome: string }): ReactNode {
  if (outcome.startsWith("created")) return <Badge tone="good">will be created</Badge>;
  return <span className="muted">{outcome}</span>;
}
