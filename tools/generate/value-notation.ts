// The short notation of a field's value in definitions.json: `string`, `[]@api.core.v1.Container`, `{}quantity`, and
// `?` before the name of free-form JSON.
import { referencedName, withoutPrefix } from "./definitions.ts";
import type { Definition, Definitions } from "./facts.ts";

/** Structs in Go that are scalars in JSON. Each has code of its own in libs/kube/api. */
const structScalars: Readonly<Record<string, string>> = {
  "io.k8s.apimachinery.pkg.apis.meta.v1.Time": "time",
  "io.k8s.apimachinery.pkg.apis.meta.v1.MicroTime": "microTime",
  "io.k8s.apimachinery.pkg.apis.meta.v1.Duration": "duration",
  "io.k8s.apimachinery.pkg.api.resource.Quantity": "quantity",
  "io.k8s.apimachinery.pkg.util.intstr.IntOrString": "intOrString",
};
const freeForm =
  /\.(RawExtension|FieldsV1|Patch|JSON|JSONSchemaPropsOrArray|JSONSchemaPropsOrBool|JSONSchemaPropsOrStringArray)$/;

const goScalars: Readonly<Record<string, string>> = {
  boolean: "bool",
  double: "float64",
  bytes: "[]uint8",
  quantity: "resource.Quantity",
  intOrString: "intstr.IntOrString",
  time: "v1.Time",
  microTime: "v1.MicroTime",
};

/** Whether the JSON of a definition is an object with known fields. */
export function hasFields(name: string): boolean {
  return structScalars[name] === undefined && !freeForm.test(name);
}

/** Whether Go's `omitempty` has no effect on the value. */
export function isStruct(value: string): boolean {
  return /^[@?]/.test(value) || Object.values(structScalars).includes(value);
}

export function valueNotation(schema: Definition, definitions: Definitions): string {
  if (schema.$ref !== undefined) return referenceNotation(referencedName(schema.$ref), definitions);
  if (schema.items !== undefined) return `[]${valueNotation(schema.items, definitions)}`;
  if (schema.additionalProperties !== undefined) return `{}${valueNotation(schema.additionalProperties, definitions)}`;
  switch (schema.type) {
    case "boolean":
      return "boolean";
    case "integer":
      return schema.format ?? "int32";
    case "number":
      return "double";
    case "string":
      return schema.format === "byte" ? "bytes" : "string";
    default:
      return "?";
  }
}

function referenceNotation(name: string, definitions: Definitions): string {
  if (!hasFields(name)) return structScalars[name] ?? `?${withoutPrefix(name)}`;
  if (definitions[name]?.type === "object") return `@${withoutPrefix(name)}`;
  throw new Error(
    `${name} has a JSON form of its own. Implement it in libs/kube/api, and list it in tools/generate/value-notation.ts.`,
  );
}

/** The Go type that libs/kube/api/src/structure assumes for a field that names none. */
export function impliedGoType(value: string): string {
  if (value === "{}quantity") return "v1.ResourceList";
  if (value.startsWith("[]")) return `[]${impliedGoType(value.slice(2))}`;
  if (value.startsWith("{}")) return `map[string]${impliedGoType(value.slice(2))}`;
  if (/^[@?]/.test(value)) return value.split(".").slice(-2).join(".");
  return goScalars[value] ?? value;
}
