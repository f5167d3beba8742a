// Whether a built-in CustomResourceDefinition, which has one version, may replace the stored one. Pure.
import { isObject, type JsonObject, listAt, objectAt, textAt } from "@triarch/apimachinery";
import { unknownFields } from "./schema-shapes.ts";

/** `spec.versions` is atomic, so a client that applies other schemas takes the whole field from its manager. */
export function managesVersions(fieldManager: string, definition: JsonObject): boolean {
  const owners = listAt(objectAt(definition, "metadata") ?? {}, "managedFields")
    .filter(isObject)
    .filter((entry) => objectAt(objectAt(entry, "fieldsV1") ?? {}, "f:spec")?.["f:versions"] !== undefined);
  return owners.length > 0 && owners.every(({ manager }) => manager === fieldManager);
}

export function definedKind(definition: JsonObject): { readonly apiVersion: string; readonly kind: string } {
  const spec = objectAt(definition, "spec") ?? {};
  const apiVersion = `${textAt(spec, "group")}/${textAt(versionOf(definition), "name")}`;
  return { apiVersion, kind: textAt(objectAt(spec, "names"), "kind") };
}

/** A schema hides the stored fields that it does not name, and one of them may be a restriction, misspelled or newer. */
export function pruningProblem(definition: JsonObject, objects: readonly JsonObject[]): string | undefined {
  const schema = objectAt(objectAt(versionOf(definition), "schema") ?? {}, "openAPIV3Schema") ?? {};
  for (const object of objects) {
    const [field] = unknownFields(schema, object);
    if (field === undefined) continue;
    const metadata = objectAt(object, "metadata");
    const name = `${definedKind(definition).kind} ${textAt(metadata, "namespace")}/${textAt(metadata, "name")}`;
    return `${name} has the unknown field ${field}, which the new schema would drop; correct or remove that field`;
  }
  return undefined;
}

function versionOf(definition: JsonObject): JsonObject {
  return listAt(objectAt(definition, "spec") ?? {}, "versions").find(isObject) ?? {};
}
