// Generates resources.json: the resources of the stable versions that a release serves, in the order of its discovery.
import { isStableVersion } from "./definitions.ts";
import type { DiscoveredResource, ReleaseFacts } from "./facts.ts";
import { jsonList } from "./json-lines.ts";

export function discoveredResources({ discovery }: ReleaseFacts): string {
  return jsonList(
    discovery.flatMap(({ metadata, versions }) =>
      versions
        .filter(({ version }) => isStableVersion(version))
        .flatMap(({ version, resources }) => resources.map((row) => resourceRow(metadata.name ?? "", version, row))),
    ),
  );
}

function resourceRow(group: string, version: string, row: DiscoveredResource): object {
  return {
    group,
    version,
    resource: row.resource,
    kind: row.responseKind.kind,
    singular: row.singularResource,
    namespaced: row.scope === "Namespaced",
    verbs: row.verbs,
    shortNames: row.shortNames ?? [],
    categories: row.categories ?? [],
    subresources: (row.subresources ?? []).map(({ subresource, responseKind, verbs }) => ({
      name: subresource,
      // An empty group and version default to those of the enclosing document.
      ...(responseKind.version === "" ? { group, version, kind: responseKind.kind } : responseKind),
      verbs,
    })),
  };
}
