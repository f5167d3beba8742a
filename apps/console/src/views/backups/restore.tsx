// Restores a namespace. The button appears only below a preview, and restores the point that the preview read.
import { useState, type ReactNode } from "react";
import {
  previewCommand,
  type CommandContext,
  type PreviewRow,
  type RestorePreview,
  type Topics,
} from "@triarch/console-model";
import { ActionButton } from "../../components/action-dialog.tsx";
import { Loaded, Panel } from "../../components/panel.tsx";
import { Badge, Command, Message } from "../../components/text.tsx";
import { counted } from "../../format.ts";
import { useAdministratorDenial, useShell } from "../../live/shell-context.ts";
import { useTopic } from "../../live/use-topic.ts";
import { pointText, typedChoice } from "./point-choice.ts";
import { Field, FindingsTable, pointHint, QueryForm, type TabProps } from "./query.tsx";

export function Restore({ commands, choice, onChoose }: TabProps): ReactNode {
  const [namespace, setNamespace] = useState("");
  const fields = (
    <>
      <Field label="Namespace" hint="" value={namespace} onChange={setNamespace} />
      <Field
        label="As it was at"
        hint={pointHint}
        value={choice.text}
        onChange={(text) => onChoose(typedChoice(text))}
      />
    </>
  );
  return (
    <Panel title="Restore a namespace">
      <p className="muted">
        Choose a point before its deletion began. The history of the resource <code>namespace</code> shows when that
        was.
      </p>
      <QueryForm params={{ namespace: namespace.trim(), point: choice.point }} button="Preview" fields={fields}>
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
  const { namespace } = params;
  const live = useTopic("preview", params);
  const last = useShell().jobs.find(({ action }) => action.kind === "restore" && action.namespace === namespace);
  const [endedBefore] = useState(last?.state === "running" ? undefined : last?.id);
  const denial = useAdministratorDenial() ?? (last?.state === "running" ? "It is being restored" : undefined);
  if (last?.state === "succeeded" && last.id !== endedBefore)
    return <p className="notice good">{namespace} is restored. Another preview shows its present state.</p>;
  // A restore that did not finish may have work left on objects that exist.
  const isUnfinished = last !== undefined && last.state !== "succeeded";
  return (
    <Loaded live={live}>
      {(preview) => (
        <>
          <Summary preview={preview} />
          <FindingsTable
            label="Preview"
            findings={preview}
            empty=""
            columns={[
              { title: "Object", kind: "text", cell: ({ label }) => label },
              { title: "Outcome", kind: "text", cell: (row) => <Outcome row={row} /> },
            ]}
          />
          <Command text={previewCommand(commands, preview.point, namespace)} />
          {(preview.missingCount > 0 || preview.warningCount > 0 || isUnfinished) && (
            <div className="buttons">
              <ActionButton action={{ kind: "restore", namespace, point: preview.point }} denial={denial} isPrimary>
                {`Restore ${namespace}`}
              </ActionButton>
            </div>
          )}
        </>
      )}
    </Loaded>
  );
}

function Summary({ preview: { point, missingCount, warningCount } }: { readonly preview: RestorePreview }): ReactNode {
  return (
    <p className={`notice ${warningCount > 0 ? "warning" : "neutral"}`}>
      As of {pointText(point)}:{" "}
      {missingCount === 0 ? "no object is missing" : `${counted(missingCount, "object")} will be created`}.
      {warningCount > 0 && (
        <strong> {counted(warningCount, "object")} may not come back as in the backup. Read the first rows.</strong>
      )}
    </p>
  );
}

function Outcome({ row: { outcome, tone, notes } }: { readonly row: PreviewRow }): ReactNode {
  return (
    <>
      <Badge tone={tone}>{outcome}</Badge> <Message text={notes.join("; ")} />
    </>
  );
}
