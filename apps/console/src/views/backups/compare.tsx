// The difference between two points, or between one and the running cluster.
import { useState, type ReactNode } from "react";
import { diffCommand, type CommandContext, type DifferenceRow, type Topics } from "@triarch/console-model";
import { Loaded, Panel } from "../../components/panel.tsx";
import { Badge, Command } from "../../components/text.tsx";
import { useTopic } from "../../live/use-topic.ts";
import { pointText, typedChoice } from "./point-choice.ts";
import { Field, FindingsTable, pointHint, QueryForm, type TabProps } from "./query.tsx";

const tones = { added: "good", deleted: "bad", changed: "warning" } as const;

export function Compare({ commands, choice, onChoose }: TabProps): ReactNode {
  const [to, setTo] = useState("now");
  const [namespace, setNamespace] = useState("");
  const params: Topics["comparison"]["params"] = {
    from: choice.point,
    to: to.trim() === "now" ? "now" : typedChoice(to).point,
    namespace: namespace.trim(),
  };
  const fields = (
    <>
      <Field label="From" hint={pointHint} value={choice.text} onChange={(text) => onChoose(typedChoice(text))} />
      <Field label="To" hint="a point, or now" value={to} onChange={setTo} />
      <Field label="Namespace" hint="all" isOptional value={namespace} onChange={setNamespace} />
    </>
  );
  return (
    <Panel title="Compare two points">
      <QueryForm params={params} button="Compare" fields={fields}>
        {(submitted) => <Differences params={submitted} commands={commands} />}
      </QueryForm>
    </Panel>
  );
}

function Differences({
  params,
  commands,
}: {
  readonly params: Topics["comparison"]["params"];
  readonly commands: CommandContext;
}): ReactNode {
  return (
    <Loaded live={useTopic("comparison", params)}>
      {(findings) => (
        <>
          <p>
            From {pointText(findings.from)} to {pointText(findings.to)}:
          </p>
          <FindingsTable
            label="Differences"
            findings={findings}
            empty="There are no differences."
            columns={[
              { title: "Change", cell: ({ change }) => <Badge tone={tones[change]}>{change}</Badge> },
              { title: "Object", cell: ({ resource, name }) => `${resource}/${name}` },
              { title: "Namespace", cell: ({ namespace }) => namespace },
              { title: "Fields", kind: "text", cell: ({ fields }) => <Fields fields={fields} /> },
            ]}
          />
          <Command text={diffCommand(commands, { ...findings, namespace: params.namespace })} />
        </>
      )}
    </Loaded>
  );
}

function Fields({ fields }: Pick<DifferenceRow, "fields">): ReactNode {
  return fields.map(({ path, before, after }) => (
    <div key={path} className="field-change">
      {path}: <del>{before}</del> → <ins>{after}</ins>
    </div>
  ));
}
