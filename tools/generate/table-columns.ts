// Generates columns.json: the columns that `kubectl get` prints for each resource. The table of a resource is one
// string, which libs/kube/api/src/tables/columns.ts parses on first use.
import type { Column, ReleaseFacts } from "./facts.ts";
import { jsonTable, sortedEntries } from "./json-lines.ts";

export function tableColumns({ columns }: ReleaseFacts): string {
  return jsonTable(sortedEntries(columns).map(([resource, list]) => [resource, list.map(columnNotation).join(";")]));
}

function columnNotation({ name, type, format, priority }: Column): string {
  if (/[|;]/.test(name))
    throw new Error(`the column "${name}" contains a separator: choose others in tools/generate/table-columns.ts`);
  return [name, type, format, priority].join("|");
}
