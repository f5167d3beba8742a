// Group versions that another API server answers for, as they stand in discovery beside this server's own.
import { isObject, type JsonObject, type JsonValue, listAt, textAt } from "@triarch/apimachinery";

export interface RemoteVersion {
  readonly group: string;
  readonly version: string;
  /** As its APIService says: the higher comes first. */
  readonly groupPriority: number;
  readonly versionPriority: number;
  /** `resources` of its APIResourceList as it was last read; none before. */
  readonly resources: readonly JsonObject[];
  /** False: the server did not answer when it was last asked. */
  readonly isCurrent: boolean;
}

/** Groups and versions that are preferred first. */
export function byPriority(versions: readonly RemoteVersion[]): readonly RemoteVersion[] {
  return [...versions].sort(
    (left, right) =>
      right.groupPriority - left.groupPriority ||
      left.group.localeCompare(right.group) ||
      right.versionPriority - left.versionPriority ||
      left.version.localeCompare(right.version),
  );
}

/** Its part of aggregated discovery. */
export function remoteEntry({ version, resources, isCurrent }: RemoteVersion): JsonObject {
  const own = resources.filter((row) => !textAt(row, "name").includes("/"));
  return {
    version,
    resources: own.map((row) => entryOf(row, resources)),
    freshness: isCurrent ? "Current" : "Stale",
  };
}

function entryOf(row: JsonObject, all: readonly JsonObject[]): JsonObject {
  const name = textAt(row, "name");
  const subresources = all
    .filter((one) => textAt(one, "name").startsWith(`${name}/`))
    .map((one) => ({
      subresource: textAt(one, "name").slice(name.length + 1),
      responseKind: kindOf(one),
      verbs: listAt(one, "verbs"),
    }));
  return {
    resource: name,
    responseKind: kindOf(row),
    scope: row["namespaced"] === true ? "Namespaced" : "Cluster",
    singularResource: textAt(row, "singularName"),
    verbs: listAt(row, "verbs"),
    ...(listAt(row, "shortNames").length > 0 ? { shortNames: listAt(row, "shortNames") } : {}),
    ...(listAt(row, "categories").length > 0 ? { categories: listAt(row, "categories") } : {}),
    ...(subresources.length > 0 ? { subresources } : {}),
  };
}

/** Empty group and version stand for those of the document around. */
function kindOf(row: JsonObject): JsonObject {
  return { group: textAt(row, "group"), version: textAt(row, "version"), kind: textAt(row, "kind") };
}

/** The rows of an APIResourceList; undefined for another document. */
export function readResourceList(document: JsonValue | undefined): readonly JsonObject[] | undefined {
  if (!isObject(document) || document["kind"] !== "APIResourceList") return undefined;
  return listAt(document, "resources").filter(isObject);
}
