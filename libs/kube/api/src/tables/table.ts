// Renders the server-side tables that `kubectl get` prints. Each row has the cells of one object and, depending on the
// request, its metadata, the whole object or neither.
import { isObject, type JsonObject, type JsonValue, objectAt, withTypedCache } from "@triarch/apimachinery";
import { templateGenerationAnnotation } from "../structure/field-annotations.ts";
import type { KindTable } from "../schema/kind-table.ts";

export type IncludeObject = "None" | "Metadata" | "Object";

/** v1beta1 is identical except for its name. */
const metaVersion = "meta.k8s.io/v1";

export interface TableOptions {
  /** Default: `metaVersion`. */
  readonly apiVersion?: string;
  readonly nowMs: number;
  readonly includeObject?: IncludeObject;
  /** The `metadata` of a list. For a single object, the table gets that object's resourceVersion. */
  readonly listMetadata?: JsonObject;
  /** False omits the column definitions, which only the first event of a watch has. */
  readonly withColumns?: boolean;
}

/** Returns the objects in row order. Cost: O(1), or O(objects × log objects) for a table that sorts its rows. */
export function inRowOrder({ compare }: KindTable, objects: Iterable<JsonObject>): Iterable<JsonObject> {
  return compare === undefined ? objects : [...objects].sort(compare);
}

/** A `Table`. Cost: O(objects). */
export function renderTable(table: KindTable, objects: readonly JsonObject[], options: TableOptions): JsonObject {
  const { nowMs, includeObject = "Metadata", withColumns = true, apiVersion = metaVersion } = options;
  const single = objects.length === 1 ? objectAt(objects[0] ?? {}, "metadata")?.["resourceVersion"] : undefined;
  return {
    kind: "Table",
    apiVersion,
    metadata: options.listMetadata ?? (single === undefined ? {} : { resourceVersion: single }),
    columnDefinitions: withColumns ? table.columns.map((column) => ({ ...column })) : null,
    rows: objects.map((object) => ({
      ...renderCells(table, object, nowMs),
      object: rowObject(object, includeObject, apiVersion),
    })),
  };
}

/** A row without its object. */
export function renderCells(table: KindTable, object: JsonObject, nowMs: number): JsonObject {
  return withTypedCache([object], () => {
    const conditions = table.conditions?.(object) ?? [];
    return { cells: table.cells(object, nowMs), ...(conditions.length === 0 ? {} : { conditions }) };
  });
}

function rowObject(object: JsonObject, include: IncludeObject, apiVersion: string): JsonValue {
  if (include === "None") return null;
  return include === "Object" ? object : partialObjectMetadata(object, apiVersion);
}

/** Returns the object's metadata as a PartialObjectMetadata. */
export function partialObjectMetadata(object: JsonObject, apiVersion = metaVersion): JsonObject {
  const metadata = objectAt(object, "metadata") ?? {};
  const shown = showsWholeMetadata(object["kind"]) ? metadata : withoutTemplateGeneration(metadata);
  return { kind: "PartialObjectMetadata", apiVersion, metadata: shown };
}

/** A DaemonSet's template generation annotation appears only in the full object. */
export function showsWholeMetadata(kind: JsonValue | undefined): boolean {
  return kind !== "DaemonSet";
}

function withoutTemplateGeneration(metadata: JsonObject): JsonObject {
  const { annotations, ...rest } = metadata;
  if (!isObject(annotations)) return metadata;
  const kept = Object.entries(annotations).filter(([key]) => key !== templateGenerationAnnotation);
  return kept.length === 0 ? rest : { ...rest, annotations: Object.fromEntries(kept) };
}
