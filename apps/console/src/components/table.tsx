import { useState, type ReactNode } from "react";
import type { Page, Selection } from "@triarch/console-model";
import { Empty } from "./panel.tsx";

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ReactNode;
  /** `actions` hides the title and aligns right. `text` may wrap. */
  readonly kind?: "number" | "text" | "actions";
}

interface TableProps<Row> {
  readonly label: string;
  readonly columns: readonly Column<Row>[];
  readonly keyOf: (row: Row) => string;
  readonly empty: ReactNode;
}

export function Table<Row>({
  label,
  columns,
  rows,
  keyOf,
  empty,
}: TableProps<Row> & { readonly rows: readonly Row[] }): ReactNode {
  if (rows.length === 0) return <Empty>{empty}</Empty>;
  return (
    <div className="scroll" tabIndex={0} role="group" aria-label={label}>
      <table>
        <thead>
          <tr>
            {columns.map(({ title, kind }) => (
              <th key={title} scope="col" className={kind}>
                <span className={kind === "actions" ? "visually-hidden" : undefined}>{title}</span>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={keyOf(row)}>
              {columns.map(({ title, kind, cell }) => (
                <td key={title} className={kind}>
                  {cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

export interface Selector {
  readonly selection: Selection;
  readonly select: (selection: Selection) => void;
}

export function useSelector(): Selector {
  const [selection, select] = useState<Selection>({ search: "", page: 0 });
  return { selection, select };
}

export function Search({ selection, select }: Selector): ReactNode {
  return (
    <input
      type="search"
      aria-label="Search"
      placeholder="Search"
      maxLength={200}
      value={selection.search}
      onChange={(event) => select({ search: event.target.value, page: 0 })}
    />
  );
}

export function PagedTable<Row>(
  props: TableProps<Row> & { readonly page: Page<Row>; readonly selector: Selector },
): ReactNode {
  const { rows, page, pages, total } = props.page;
  const { selection, select } = props.selector;
  return (
    <>
      <Table {...props} rows={rows} empty={selection.search === "" ? props.empty : "Nothing matches the search."} />
      {pages > 1 && (
        <div className="pager">
          <span className="muted">
            Page {page + 1} of {pages}, {total.toLocaleString("en")} in all
          </span>
          <button className="small" disabled={page === 0} onClick={() => select({ ...selection, page: page - 1 })}>
            Previous
          </button>
          <button
            className="small"
            disabled={page === pages - 1}
            onClick={() => select({ ...selection, page: page + 1 })}
          >
            Next
          </button>
        </div>
      )}
    </>
  );
}
