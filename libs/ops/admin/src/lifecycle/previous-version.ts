// The version that a roll-back returns to, and the objects whose restriction or protection it would ignore. Pure.
// Each release rewrites this file; see docs/internals/developing.md.
import {
  enableLbLabel,
  type Ingress,
  ingressClassOf,
  type JsonObject,
  lbPoolLabel,
  nginxClass,
  nginxRestrictionLabel,
  objectAt,
  type Service,
  sourceRangesAnnotation,
  sourceRangesOf,
  typed,
} from "@triarch/apimachinery";
import { resourceRefs, type ResourceRef } from "@triarch/client";
import { compareVersions, settingNames, settingTable, type NodePool } from "@triarch/plans";
import { objectRefs, type ClusterObject } from "@triarch/cluster-api";

export const previousVersion: Readonly<Record<"triarch" | "kubernetes", string>> = {
  triarch: "0.6.0",
  kubernetes: "1.37",
};

export interface NewUses {
  readonly resource: ResourceRef;
  /** What the previous version would ignore, as field paths. */
  readonly fieldsOf: (object: JsonObject) => readonly string[];
}

const newSettings = settingNames.filter((name) => {
  const { since } = settingTable[name];
  return since !== undefined && compareVersions(since, previousVersion.triarch) > 0;
});

export const newUses: readonly NewUses[] = [
  {
    resource: objectRefs.clusters,
    fieldsOf: (object) => {
      const settings = typed<ClusterObject>(object).spec?.settings ?? {};
      return newSettings.filter((name) => (settings[name] ?? "") !== "").map((name) => `spec.settings.${name}`);
    },
  },
  {
    resource: objectRefs.nodePools,
    fieldsOf: (object) =>
      (typed<NodePool>(object).status?.machines ?? []).flatMap(({ keptFor }, index) =>
        keptFor === undefined ? [] : `status.machines[${index}].keptFor`,
      ),
  },
  {
    resource: resourceRefs.ingresses,
    fieldsOf: (object) => [
      ...present(object, "labels", nginxRestrictionLabel),
      ...(ingressClassOf(typed<Ingress>(object)) === nginxClass ? [`spec.ingressClassName: ${nginxClass}`] : []),
    ],
  },
  {
    resource: resourceRefs.services,
    fieldsOf: (object) => {
      const service = typed<Service>(object);
      if (service.spec?.type !== "LoadBalancer") return [];
      const isAnnotatedOnly = !service.spec.loadBalancerSourceRanges?.length && sourceRangesOf(service).length > 0;
      const ranges = isAnnotatedOnly ? present(object, "annotations", sourceRangesAnnotation) : [];
      return [...ranges, ...present(object, "labels", lbPoolLabel)];
    },
  },
  { resource: resourceRefs.nodes, fieldsOf: (object) => present(object, "labels", enableLbLabel) },
];

function present(object: JsonObject, map: "labels" | "annotations", key: string): string[] {
  return objectAt(objectAt(object, "metadata") ?? {}, map)?.[key] === undefined ? [] : [`metadata.${map}[${key}]`];
}
