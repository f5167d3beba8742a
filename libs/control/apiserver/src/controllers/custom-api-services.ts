// Registers an APIService for each group version that a CustomResourceDefinition serves.
import { customResources } from "@triarch/api";
import { isObject, type JsonObject, listAt, objectAt, textAt } from "@triarch/apimachinery";
import { tryEnsure } from "../bootstrap/bootstrap.ts";
import type { Registry } from "../registry/registry.ts";

const managedLabel = "kube-aggregator.kubernetes.io/automanaged";
/** Custom groups have a lower priority than all built-in ones. */
const priorities = { groupPriorityMinimum: 1_000, versionPriority: 100 };

/** Does nothing until the definition is established. */
export async function registerVersions(registry: Registry, definition: JsonObject): Promise<void> {
  for (const { group, version } of customResources(definition)) {
    await tryEnsure(registry, "apiregistration.k8s.io", "v1", "apiservices", "", {
      metadata: { name: `${version}.${group}`, labels: { [managedLabel]: "true" } },
      spec: { group, version, ...priorities },
    });
  }
}

/** Whether the APIService was created for a CustomResourceDefinition. */
export function isOfDefinition(apiService: JsonObject): boolean {
  return textAt(objectAt(objectAt(apiService, "metadata") ?? {}, "labels"), managedLabel) === "true";
}

export function serves(definition: JsonObject, apiService: JsonObject): boolean {
  const [own, spec] = [objectAt(definition, "spec") ?? {}, objectAt(apiService, "spec") ?? {}];
  const isServed = (version: JsonObject): boolean =>
    version["served"] === true && textAt(version, "name") === textAt(spec, "version");
  return textAt(own, "group") === textAt(spec, "group") && listAt(own, "versions").filter(isObject).some(isServed);
}

/** A definition is named `PLURAL.GROUP`, so its group is known without parsing its schemas. */
export function groupOfDefinition(name: string): string {
  return name.slice(name.indexOf(".") + 1);
}
