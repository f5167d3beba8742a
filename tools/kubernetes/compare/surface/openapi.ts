// Reads the schemas of a server's OpenAPI v3 documents, and compares the fields of two servers.
import type { JsonObject, JsonValue } from "@triarch/apimachinery";
import { type Both, read, type Send } from "../client.ts";
import { type Difference, single } from "../difference.ts";
import { childrenOf, isObject, listAt, shown, stringAt, valueAt } from "../documents.ts";

/** The schemas by type name, such as `io.k8s.api.core.v1.Pod`. */
export type Definitions = ReadonlyMap<string, JsonObject>;

export async function readDefinitions(send: Send): Promise<Definitions> {
  const definitions = new Map<string, JsonObject>();
  const paths = childrenOf(valueAt(await read(send, "/openapi/v3"), ["paths"])).map(([path]) => String(path));
  for (const path of paths.filter((path) => /^(api|apis\/[^/]+)\/v[^/]+$/.test(path)).sort()) {
    const document = await read(send, `/openapi/v3/${path}`);
    for (const [name, schema] of childrenOf(valueAt(document, ["components", "schemas"]))) {
      if (isObject(schema)) definitions.set(String(name), schema);
    }
  }
  return definitions;
}

/** Returns the name of the type that a schema refers to, or "". */
export function referenceOf(schema: JsonValue | undefined): string {
  return (stringAt(schema, "$ref") || stringAt(schema, "allOf", 0, "$ref")).replace("#/components/schemas/", "");
}

export function compareFields(definitions: Both<Definitions>): readonly Difference[] {
  const [theirs, ours] = [fieldsOf(definitions.kubernetes), fieldsOf(definitions.triarch)];
  return [...new Set([...theirs.keys(), ...ours.keys()])].sort().flatMap((name) => {
    const kind = name.split(".").at(-2) ?? "";
    return traitChanges(theirs.get(name), ours.get(name)).map((text) => single("fields", kind, `${name}: ${text}`));
  });
}

/** What clients rely on in a field: its type, its allowed values, and how it is merged. */
type Traits = Readonly<Record<string, string>>;

function traitChanges(theirs: Traits | undefined, ours: Traits | undefined): readonly string[] {
  if (ours === undefined) return ["only in Kubernetes"];
  if (theirs === undefined) return ["only in triarch"];
  return Object.keys(theirs)
    .filter((trait) => theirs[trait] !== ours[trait])
    .map((trait) => `${trait}: ${theirs[trait] ?? ""} -> ${ours[trait] ?? ""}`);
}

const mergeTraits = ["list-type", "list-map-keys", "map-type", "patch-strategy", "patch-merge-key"];

function fieldsOf(definitions: Definitions): ReadonlyMap<string, Traits> {
  const fields = new Map<string, Traits>();
  for (const [typeName, definition] of definitions) {
    for (const [name, schema] of childrenOf(definition["properties"])) {
      fields.set(`${typeName.replace(/^io\.k8s\.(api\.)?/, "")}.${name}`, {
        type: typeText(schema),
        required: String(listAt(definition, "required").includes(name)),
        enum: shown(valueAt(schema, ["enum"]) ?? valueAt(schema, ["items", "enum"])),
        ...Object.fromEntries(mergeTraits.map((trait) => [trait, shown(valueAt(schema, [`x-kubernetes-${trait}`]))])),
      });
    }
  }
  return fields;
}

function typeText(schema: JsonValue | undefined): string {
  const [items, values] = [valueAt(schema, ["items"]), valueAt(schema, ["additionalProperties"])];
  if (items !== undefined) return `list of ${typeText(items)}`;
  if (isObject(values)) return `map of ${typeText(values)}`;
  return referenceOf(schema) || stringAt(schema, "format") || stringAt(schema, "type");
}
