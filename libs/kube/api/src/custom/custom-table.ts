// The table of a custom resource has the name, followed by the definition's columns or, without any, the age.
import { type CustomResourceColumnDefinition, isNumeric, type JsonValue, parseTime } from "@triarch/apimachinery";
import { goMapJson } from "../apply/map-json.ts";
import { ageText, nameOf } from "../tables/cells.ts";
import { ageDescription, nameColumn } from "../tables/columns.ts";
import type { ColumnDefinition, KindTable } from "../schema/kind-table.ts";
import type { Sparse } from "../validation/sparse.ts";
import { parseJsonPath } from "./json-path.ts";

type Column = Sparse<CustomResourceColumnDefinition>;

const ageOnly: readonly Column[] = [
  { name: "Age", type: "date", jsonPath: ".metadata.creationTimestamp", description: ageDescription },
];

export function customTable(defined: readonly Column[]): KindTable {
  const columns = defined.length === 0 ? ageOnly : defined;
  const paths = columns.map(({ jsonPath = "", type = "" }) => ({ path: parseJsonPath(jsonPath), type }));
  return {
    columns: [nameColumn, ...columns.map(columnOf)],
    cells: (object, nowMs) => [
      nameOf(object),
      ...paths.map(({ path, type }) => {
        const [value] = path.find(object);
        return value === undefined ? null : cellOf(type, value, nowMs);
      }),
    ],
  };
}

function columnOf({
  name = "",
  type = "",
  format = "",
  jsonPath = "",
  description = "",
  priority = 0,
}: Column): ColumnDefinition {
  const text = description === "" ? `Custom resource definition column (in JSONPath format): ${jsonPath}` : description;
  return {
    name,
    type: type as ColumnDefinition["type"],
    format: format as ColumnDefinition["format"],
    description: text,
    priority,
  };
}

function cellOf(type: string, value: JsonValue, nowMs: number): JsonValue {
  switch (type) {
    case "string":
      if (value === null) return "<no value>";
      return typeof value === "string" ? value : goMapJson(value);
    case "integer":
      if (typeof value === "bigint") return value;
      return typeof value === "number" ? Math.trunc(value) : null;
    case "number":
      return isNumeric(value) ? Number(value) : null;
    case "boolean":
      return typeof value === "boolean" ? value : null;
    case "date": {
      if (typeof value !== "string") return null;
      if (value === "") return "<unknown>";
      const time = parseTime(value);
      return time === undefined ? "<invalid>" : ageText(nowMs - time);
    }
    default:
      return null;
  }
}
