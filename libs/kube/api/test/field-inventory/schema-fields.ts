// Walks the fields of the schema. A field's id is its type without `io.k8s.`, and its name: `api.core.v1.PodSpec os`.
import { type FieldSchema, fieldSchema, resources, type ResourceInfo, type ValueSchema } from "@triarch/api";
import { typeNames, typeSchema } from "../../src/schema/type-table.ts";

/** Every kind has these, and the generic code serves them. */
const fieldsOfEveryKind: ReadonlySet<string> = new Set(["apiVersion", "kind", "metadata", "items"]);

export const fieldId = (typeName: string, name: string): string => `${typeName.replace(/^io\.k8s\./, "")} ${name}`;

/** The fields that can be reached from any kind, without passing through one of `closed`. */
export function reachableFields(closed: ReadonlySet<string>): string[] {
  const kinds = new Set(typeNames().filter((name) => typeSchema(name)?.groupVersionKinds.length !== 0));
  const types = new Set(kinds);
  const ids: string[] = [];
  // The loop also visits the types that it adds.
  for (const typeName of types)
    for (const { name, value } of fieldSchema(typeName).values()) {
      const id = fieldId(typeName, name);
      if (!(kinds.has(typeName) && fieldsOfEveryKind.has(name))) ids.push(id);
      const inner = innerType(value);
      if (inner !== undefined && !closed.has(id)) types.add(inner);
    }
  return ids.sort();
}

/** One occurrence of a field in the objects of a resource. */
export interface Occurrence {
  readonly resource: ResourceInfo;
  /** From the top of the object down to the field itself. */
  readonly path: readonly FieldSchema[];
}

/** Every occurrence of these fields, by id. A recursive type is entered once. */
export function occurrencesOf(ids: Iterable<string>): ReadonlyMap<string, readonly Occurrence[]> {
  const found = new Map([...ids].map((id) => [id, [] as Occurrence[]]));
  const visit = ({ resource, path }: Occurrence, typeName: string, outerTypes: readonly string[]): void => {
    for (const field of fieldSchema(typeName).values()) {
      const occurrence = { resource, path: [...path, field] };
      found.get(fieldId(typeName, field.name))?.push(occurrence);
      const inner = innerType(field.value);
      if (inner !== undefined && !outerTypes.includes(inner)) visit(occurrence, inner, [...outerTypes, inner]);
    }
  };
  for (const resource of resources) visit({ resource, path: [] }, resource.typeName, []);
  return found;
}

function innerType(value: ValueSchema): string | undefined {
  if (value.kind === "list") return innerType(value.items);
  if (value.kind === "map") return innerType(value.values);
  return value.kind === "object" ? value.typeName : undefined;
}
