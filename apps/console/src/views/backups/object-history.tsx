// The changes of one object. Each can become the point of a restore or a comparison.
import { useState, type ReactNode } from "react";
import { historyCommand, type Topics } from "@triarch/console-model";
import { Loaded, Panel } from "../../components/panel.tsx";
import { Badge, Command } from "../../components/text.tsx";
import { dateTime } from "../../format.ts";
import { useTopic } from "../../live/use-topic.ts";
import { hrefOf } from "../../route.ts";
import { pickedChoice } from "./point-choice.ts";
import { Field, FindingsTable, QueryForm, type TabProps } from "./query.tsx";

export function ObjectHistory(props: TabProps): ReactNode {
  const [resource, setResource] = useState("");
  const [name, setName] = useState("");
  const [namespace, setNamespace] = useState("");
  const fields = (
    <>
      <Field label="Resource" hint="such as deployment" value={resource} onChange={setResource} />
      <Field label="Name" hint="" value={name} onChange={setName} />
      <Field label="Namespace" hint="all" isOptional value={namespace} onChange={setNamespace} />
    </>
  );
  const params = { resource: resource.trim(), name: name.trim(), namespace: namespace.trim() };
  return (
    <Panel title="History of an object">
      <QueryForm params={params} button="Show history" fields={fields}>
        {(submitted) => <Changes {...props} params={submitted} />}
      </QueryForm>
    </Panel>
  );
}

function Changes({
  params,
  commands,
  onChoose,
}: TabProps & { readonly params: Topics["history"]["params"] }): ReactNode {
  return (
    <Loaded live={useTopic("history", params)}>
      {(findings) => (
        <>
          <FindingsTable
            label="Changes"
            findings={findings}
            empty="The backups record no such object. Check its name and its namespace."
            columns={[
              { title: "Time", cell: ({ atMs, isExact }) => `${isExact ? "" : "by "}${dateTime(atMs)}` },
              { title: "Revision", kind: "number", cell: ({ revision }) => revision },
              {
                title: "Change",
                cell: ({ change }) => <Badge tone={change === "deleted" ? "bad" : "neutral"}>{change}</Badge>,
              },
              { title: "Namespace", cell: ({ namespace }) => namespace || "–" },
              { title: "By", cell: ({ manager }) => manager || "–" },
              {
                title: "Fields",
                kind: "text",
                cell: ({ fields }) => <span className="field-change">{fields.join(", ")}</span>,
              },
              {
                title: "Actions",
                kind: "actions",
                cell: ({ restoreRevision, isExact }) =>
                  isExact && (
                    <a
                      href={hrefOf("backups/restore")}
                      onClick={() => onChoose(pickedChoice({ kind: "revision", revision: restoreRevision }))}
                    >
                      Use the point before
                    </a>
                  ),
              },
            ]}
          />
          <Command text={historyCommand(commands, params)} />
        </>
      )}
    </Loaded>
  );
}
