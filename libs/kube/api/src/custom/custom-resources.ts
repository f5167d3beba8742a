// Builds the resources of a CustomResourceDefinition, one for each served version.
import {
  type CustomResourceDefinition,
  type CustomResourceDefinitionVersion,
  type JsonObject,
  objectAt,
  textAt,
  type WebhookConversion,
} from "@triarch/apimachinery";
import { isEstablished } from "../kinds/custom-resource-definitions.ts";
import type { CustomConversion, CustomType } from "../schema/custom-type.ts";
import type { ResourceInfo, SubresourceInfo } from "../schema/resource-info.ts";
import type { SchemaNode } from "../validation/crd-tree.ts";
import { type Sparse, sparse } from "../validation/sparse.ts";
import { customApplyType } from "./custom-apply-type.ts";
import { fillDefaults } from "./custom-defaults.ts";
import { replicasPathOf } from "./custom-scale.ts";
import { customStrategy } from "./custom-strategy.ts";
import { customTable } from "./custom-table.ts";
import { readCustom } from "./read-custom.ts";

const verbs = ["delete", "deletecollection", "get", "list", "patch", "create", "update", "watch"];
const subresourceVerbs = ["get", "patch", "update"];

type Version = Sparse<CustomResourceDefinitionVersion>;

/** Returns the preferred version first. Returns nothing until the definition is established. */
export function customResources(definition: JsonObject): readonly ResourceInfo[] {
  return resourcesOf(definition, ({ served }) => served === true);
}

/** Returns the storage version, even if it is not served. Cleanup uses it, because it needs no conversion webhook. */
export function storedCustomResource(definition: JsonObject): ResourceInfo | undefined {
  return resourcesOf(definition, ({ storage }) => storage === true)[0];
}

function resourcesOf(definition: JsonObject, isWanted: (version: Version) => boolean): readonly ResourceInfo[] {
  if (!isEstablished(definition)) return [];
  const { spec = {}, status = {}, metadata } = sparse<CustomResourceDefinition>(definition);
  const { group = "", versions = [], scope = "" } = spec;
  const {
    plural = "",
    singular = "",
    kind = "",
    listKind = "",
    shortNames = [],
    categories = [],
  } = status.acceptedNames ?? {};
  const storageVersion = versions.find(({ storage }) => storage === true)?.name ?? "";
  const wanted = versions.filter(isWanted).toSorted(byPriority);
  const keepsAll = objectAt(definition, "spec")?.["preserveUnknownFields"] === true;
  const namespaced = scope === "Namespaced";
  const isGoing = metadata?.deletionTimestamp !== undefined;
  const kindText = `${group}/${kind}`;
  const allFields = versions.flatMap(({ selectableFields = [] }) =>
    selectableFields.map(({ jsonPath = "" }) => jsonPath),
  );
  const webhook = spec.conversion?.strategy === "Webhook" ? spec.conversion.webhook : undefined;
  const shared: Shared = {
    webhook,
    kindText,
    storageVersion,
    namespaced,
    keepsAll,
    allFields: [...new Set(allFields)],
    schemas: new Map(versions.map((version) => [`${group}/${version.name ?? ""}`, schemaOf(version)])),
  };
  const infos: readonly ResourceInfo[] = wanted.map((version): ResourceInfo => {
    const { name = "" } = version;
    // With a conversion webhook, no versions are equivalent, because conversion would need a call to it.
    const custom = {
      definition,
      ...customType(version, shared),
      equivalents: () => (webhook === undefined ? infos : []),
    };
    return {
      group,
      version: name,
      resource: plural,
      singular,
      kind,
      listKind,
      namespaced,
      verbs: isGoing ? verbs.filter((verb) => verb !== "create") : verbs,
      shortNames,
      categories,
      subresources: subresourcesOf(version, { group, version: name, kind }),
      typeName: "",
      storagePrefix: `/registry/${group}/${plural}`,
      custom,
    };
  });
  return infos;
}

function deprecationOf({ name = "", deprecationWarning }: Version, kind: string): string {
  return deprecationWarning ?? kind.replace("/", `/${name} `) + " is deprecated";
}

interface Shared {
  readonly webhook: Sparse<WebhookConversion> | undefined;
  /** `GROUP/KIND` */
  readonly kindText: string;
  readonly storageVersion: string;
  readonly namespaced: boolean;
  readonly keepsAll: boolean;
  /** The selectable fields of all versions, because objects are indexed once for all versions. */
  readonly allFields: readonly string[];
  /** Keyed by apiVersion. It includes versions that are not served. */
  readonly schemas: ReadonlyMap<string, SchemaNode>;
}

function schemaOf(version: Version): SchemaNode {
  return version.schema?.openAPIV3Schema ?? {};
}

function customType(version: Version, shared: Shared): Omit<CustomType, "definition" | "equivalents"> {
  const { storageVersion, namespaced, keepsAll, kindText, allFields, webhook, schemas } = shared;
  const schema = schemaOf(version);
  const { subresources, additionalPrinterColumns = [], selectableFields = [] } = version;
  const scale = subresources?.scale;
  return {
    indexedFields: allFields,
    storageVersion,
    schema,
    read: (document) => readCustom(schema, document, keepsAll),
    applyDefaults: (object) => {
      fillDefaults(schema, object);
    },
    readStored: (stored) => {
      const own = schemas.get(textAt(stored, "apiVersion"));
      // The object's version has been removed from the definition.
      if (own === undefined) return stored;
      const { object } = readCustom(own, stored, keepsAll);
      // A stored object stays readable when its schema gains defaults.
      fillDefaults(own, object, Infinity);
      return object;
    },
    applyType: customApplyType(schema, true),
    strategy: customStrategy({
      schema,
      namespaced,
      hasStatus: subresources?.status !== undefined,
      scale,
      selectablePaths: selectableFields.map(({ jsonPath = "" }) => jsonPath),
      indexedPaths: allFields,
    }),
    table: customTable(additionalPrinterColumns),
    ...(scale === undefined ? {} : { replicasPath: replicasPathOf(scale) }),
    ...(webhook?.clientConfig === undefined
      ? {}
      : {
          conversion: {
            clientConfig: webhook.clientConfig as CustomConversion["clientConfig"],
            reviewVersions: webhook.conversionReviewVersions ?? [],
          },
        }),
    ...(version.deprecated === true ? { deprecation: deprecationOf(version, kindText) } : {}),
  };
}

function subresourcesOf(
  { subresources }: Version,
  own: Omit<SubresourceInfo, "name" | "verbs">,
): readonly SubresourceInfo[] {
  const found: SubresourceInfo[] = [];
  if (subresources?.status !== undefined) found.push({ name: "status", verbs: subresourceVerbs, ...own });
  if (subresources?.scale !== undefined) {
    found.push({ name: "scale", verbs: subresourceVerbs, group: "autoscaling", version: "v1", kind: "Scale" });
  }
  return found;
}

const versionPattern = /^v(\d+)(?:(alpha|beta)(\d+))?$/;
const stages = ["alpha", "beta", undefined];

/** Orders stable versions first, then beta, then alpha, each from the highest. Other names follow alphabetically. */
function byPriority(left: Version, right: Version): number {
  const [a, b] = [versionPattern.exec(left.name ?? ""), versionPattern.exec(right.name ?? "")];
  if (a === null || b === null) {
    if (a === b) return (left.name ?? "") < (right.name ?? "") ? -1 : 1;
    return a === null ? 1 : -1;
  }
  const byStage = stages.indexOf(b[2]) - stages.indexOf(a[2]);
  if (byStage !== 0) return byStage;
  return Number(b[1]) - Number(a[1]) || Number(b[3] ?? 0) - Number(a[3] ?? 0);
}
