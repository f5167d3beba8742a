// The columns that `kubectl get` prints for a kind.
import type { JsonObject, JsonValue } from "@triarch/apimachinery";

export interface ColumnDefinition {
  readonly name: string;
  readonly type: "string" | "integer" | "boolean" | "date";
  /** `name` marks the column that identifies the object. */
  readonly format: "" | "name";
  readonly description: string;
  /** A column with priority 0 is always shown. Others are shown only with `-o wide`. */
  readonly priority: number;
}

/** A tree of field names. `*` is every other member of an object, or each item of a list. `false` exempts a name from it. */
export interface UnreadFields {
  readonly [name: string]: UnreadFields | boolean;
}

/** `cells` returns one cell per column, in column order. */
export interface KindTable {
  readonly columns: readonly ColumnDefinition[];
  cells(object: JsonObject, nowMs: number): readonly JsonValue[];
  /** The conditions of a row, by which kubectl recognizes finished pods. */
  conditions?(object: JsonObject): readonly JsonObject[];
  /** Large values that no cell depends on. A caller may pass empty strings in their place. */
  readonly unread?: UnreadFields;
  /** Sorts the rows. Without it, they keep the order of the list. */
  readonly compare?: (left: JsonObject, right: JsonObject) => number;
}
