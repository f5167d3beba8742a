// Selects the definitions that triarch needs, and names their parts.
import type { Definition, Definitions, ReleaseFacts } from "./facts.ts";

const metaV1 = "io.k8s.apimachinery.pkg.apis.meta.v1";

/** Kinds that clients request, but the server's OpenAPI document does not define. */
const unpublishedKinds = ["PartialObjectMetadata", "PartialObjectMetadataList"];

export const isStableVersion = (version: string): boolean => /^v\d+$/.test(version);

/** @param name such as `io.k8s.api.core.v1.Pod` */
export const isStableDefinition = (name: string): boolean => isStableVersion(name.split(".").at(-2) ?? "");

export const referencedName = (reference: string): string => reference.slice("#/definitions/".length);

export const withoutPrefix = (name: string): string => name.replace(/^io\.k8s\./, "");

/** The kinds of stable versions, and every definition that they refer to, sorted by name. */
export function stableDefinitions({ definitions, compiledDefinitions }: ReleaseFacts): Definitions {
  const known: Record<string, Definition> = { ...definitions };
  for (const kind of unpublishedKinds)
    known[`${metaV1}.${kind}`] = {
      ...compiledDefinitions[`${metaV1}.${kind}`],
      "x-kubernetes-group-version-kind": [{ group: "meta.k8s.io", version: "v1", kind }],
    };
  const isKind = (name: string): boolean => known[name]?.["x-kubernetes-group-version-kind"] !== undefined;
  const reached = new Set(Object.keys(known).filter((name) => isStableDefinition(name) && isKind(name)));
  // The loop also visits the names that it adds.
  for (const name of reached)
    for (const field of Object.values(known[name]?.properties ?? {})) {
      const { $ref } = innermost(field);
      if ($ref !== undefined) reached.add(referencedName($ref));
    }
  return Object.fromEntries([...reached].sort().map((name) => [name, known[name] ?? {}]));
}

function innermost(schema: Definition): Definition {
  const inner = schema.items ?? schema.additionalProperties;
  return inner === undefined ? schema : innermost(inner);
}
