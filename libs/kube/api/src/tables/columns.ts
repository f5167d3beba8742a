// The columns of built-in kinds are generated from Kubernetes. Their cells and descriptions are code, in a `Printer`.
import { objectAt, textAt } from "@triarch/apimachinery";
import { assert } from "@triarch/base";
import generatedColumns from "../generated/columns.json" with { type: "json" };
import type { ColumnDefinition, KindTable } from "../schema/kind-table.ts";
import { nameOf } from "./cells.ts";

export interface Printer extends Omit<KindTable, "columns"> {
  /** The description of each column by its name, in the order of the cells. */
  readonly columns: Readonly<Record<string, string>>;
}

export const nameDescription = "Name of the object, unique for its kind within a namespace.";
export const ageDescription = "Time since the object was created.";

export const nameColumn: ColumnDefinition = {
  name: "Name",
  type: "string",
  format: "name",
  description: nameDescription,
  priority: 0,
};

const unreadMetadata = { metadata: { managedFields: true } } as const;

/** The table of kinds without columns of their own. */
export const plainTable: KindTable = {
  columns: [
    nameColumn,
    { name: "Created At", type: "date", format: "", description: "When the object was created.", priority: 0 },
  ],
  cells: (object) => [nameOf(object), textAt(objectAt(object, "metadata"), "creationTimestamp")],
  unread: unreadMetadata,
};

/** By `group/resource`. Columns are separated by `;`, and each has the form `name|type|format|priority`. */
const notations: Readonly<Record<string, string>> = generatedColumns;

/** @throws AssertionError unless the printer has exactly the columns that Kubernetes has for `groupResource` */
export function withGeneratedColumns(groupResource: string, printer: Printer): KindTable {
  const columns = (notations[groupResource]?.split(";") ?? []).map((notation) => {
    const [name = "", type, format, priority] = notation.split("|");
    return { name, type, format, description: printer.columns[name], priority: Number(priority) } as ColumnDefinition;
  });
  const [wanted, printed] = [columns.map(({ name }) => name).join(", "), Object.keys(printer.columns).join(", ")];
  assert(wanted === printed, `tables: ${groupResource} needs cells for ${wanted}, but its printer has ${printed}`);
  return { ...printer, columns, unread: { ...unreadMetadata, ...printer.unread } };
}
