// Generates definitions.json, the table of types and protobuf numbers that libs/kube/api works from.
// libs/kube/api/src/schema/type-table.ts reads it, and explains its one-letter keys.
import { stableDefinitions, withoutPrefix } from "./definitions.ts";
import type { Definition, Definitions, GoField, GroupVersionKind, ReleaseFacts } from "./facts.ts";
import { jsonTable } from "./json-lines.ts";
import { hasFields, impliedGoType, isStruct, valueNotation } from "./value-notation.ts";

/** `JSON.stringify` omits the keys whose value is undefined. */
const flag = (isSet: boolean): 1 | undefined => (isSet ? 1 : undefined);

export function apiSchema(facts: ReleaseFacts): string {
  const definitions = stableDefinitions(facts);
  const names = Object.keys(definitions).filter(hasFields);
  return jsonTable(names.map((name) => [withoutPrefix(name), typeRow(name, definitions, facts)]));
}

function typeRow(name: string, definitions: Definitions, { structs, compiledDefinitions }: ReleaseFacts): object {
  const { properties = {}, required = [], ...definition } = definitions[name] ?? {};
  const goFields = structs[name] ?? [];
  assertSameFields(name, Object.keys(properties), goFields);
  const fields = goFields.map((field) => {
    const schema = properties[field.name] ?? {};
    const value = valueNotation(schema, definitions);
    const isRequired = required.includes(field.name);
    const facts = {
      r: flag(isRequired),
      ...zeroValueFacts(field, value, isRequired),
      ...mergeFacts(schema),
      d: keyDefault(compiledDefinitions[name]?.properties?.[field.name]),
      // The reader knows that TypeMeta is inlined.
      i: field.inlined.length === 0 || field.inlined.join() === "TypeMeta" ? undefined : field.inlined.join("."),
      g: field.goType === impliedGoType(value) ? undefined : field.goType,
    };
    const hasFacts = Object.values(facts).some((fact) => fact !== undefined);
    return [field.name, [value, field.protoPath.join("."), ...(hasFacts ? [facts] : [])]] as const;
  });
  return {
    m: flag(definition["x-kubernetes-map-type"] === "atomic"),
    k: kindsOf(definition["x-kubernetes-group-version-kind"]),
    f: Object.fromEntries(fields),
  };
}

function assertSameFields(name: string, published: readonly string[], goFields: readonly GoField[]): void {
  const declared = goFields.map((field) => field.name);
  const differing = [...published, ...declared].filter(
    (field) => published.includes(field) !== declared.includes(field),
  );
  if (differing.length === 0) return;
  throw new Error(
    `OpenAPI and the Go type of ${name} disagree about ${differing.join(", ")}. ` +
      "Teach tools/kubernetes/record/type-facts/main.go how Go's JSON encodes this type.",
  );
}

/** What Go's JSON encoder writes for a field that is not set. */
function zeroValueFacts({ pointer, omitEmpty, omitZero }: GoField, value: string, isRequired: boolean) {
  const isOmitted = omitEmpty || omitZero;
  return {
    p: flag(pointer),
    z: flag(!pointer && !isOmitted && !isStruct(value)),
    o: flag(pointer ? isRequired && isOmitted : omitZero && isStruct(value)),
    w: flag(pointer && !isRequired && !isOmitted),
  };
}

function mergeFacts(schema: Definition) {
  return {
    l: schema["x-kubernetes-list-type"],
    k: schema["x-kubernetes-list-map-keys"],
    m: schema["x-kubernetes-map-type"],
    s: schema["x-kubernetes-patch-strategy"],
    n: schema["x-kubernetes-patch-merge-key"],
  };
}

/** A zero default follows from the other facts. */
function keyDefault({ default: value }: Definition = {}): unknown {
  return typeof value === "object" || value === "" || value === 0 || value === false ? undefined : value;
}

/** DeleteOptions and WatchEvent exist in every group version. The core group's row represents all of them. */
function kindsOf(kinds: readonly GroupVersionKind[] | undefined): string[][] | undefined {
  return kinds
    ?.filter(({ group, version }) => kinds.length <= 3 || (group === "" && version === "v1"))
    .map(({ group, version, kind }) => [group, version, kind]);
}
