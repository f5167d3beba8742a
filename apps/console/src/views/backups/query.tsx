// What the three ways to read the backups share: a form, and its findings.
import { useState, type ReactNode } from "react";
import type { CommandContext, Findings } from "@triarch/console-model";
import { Table, type Column } from "../../components/table.tsx";
import { Message } from "../../components/text.tsx";
import type { PointChoice } from "./point-choice.ts";

export interface TabProps {
  readonly commands: CommandContext;
  /** Shared by the tabs and the time axis. */
  readonly choice: PointChoice;
  readonly onChoose: (choice: PointChoice) => void;
}

export const pointHint = 'a time, "10m ago", a revision, or latest';

interface FieldProps {
  readonly label: string;
  readonly hint: string;
  readonly isOptional?: boolean;
  readonly value: string;
  readonly onChange: (value: string) => void;
}

export function Field({ label, hint, isOptional = false, value, onChange }: FieldProps): ReactNode {
  return (
    <label>
      {label}
      <input
        required={!isOptional}
        placeholder={hint}
        title={hint}
        spellCheck={false}
        value={value}
        onChange={({ target }) => onChange(target.value)}
      />
    </label>
  );
}

interface QueryFormProps<Params> {
  readonly params: Params;
  readonly button: string;
  readonly fields: ReactNode;
  /** Shows the result for the parameters that were submitted. Each submission mounts it again, and an edit removes it. */
  readonly children: (params: Params) => ReactNode;
}

export function QueryForm<Params>({ params, button, fields, children }: QueryFormProps<Params>): ReactNode {
  const [submitted, setSubmitted] = useState<{ readonly params: Params; readonly count: number }>();
  if (submitted !== undefined && JSON.stringify(submitted.params) !== JSON.stringify(params)) setSubmitted(undefined);
  return (
    <>
      <form
        className="query"
        onSubmit={(event) => {
          event.preventDefault();
          setSubmitted({ params, count: (submitted?.count ?? 0) + 1 });
        }}
      >
        {fields}
        <button>{button}</button>
      </form>
      {submitted && (
        <div key={submitted.count} className="result">
          {children(submitted.params)}
        </div>
      )}
    </>
  );
}

interface FindingsProps<Row> {
  readonly label: string;
  readonly findings: Findings<Row>;
  readonly columns: readonly Column<Row>[];
  readonly empty: string;
}

export function FindingsTable<Row>({
  label,
  findings: { rows, omitted, notes },
  columns,
  empty,
}: FindingsProps<Row>): ReactNode {
  return (
    <>
      <div className="bounded">
        <Table label={label} rows={rows} columns={columns} keyOf={(row) => JSON.stringify(row)} empty={empty} />
      </div>
      {[...notes, ...(omitted > 0 ? [`${omitted} more rows are not shown; the command prints them all`] : [])].map(
        (note, i) => (
          <p key={i} className="muted">
            <Message text={note} />
          </p>
        ),
      )}
    </>
  );
}
