// The documents of metrics.k8s.io, in the form that metrics-server gives them.
import type { RemoteVersion, ServedRelease } from "@triarch/api";
import { timeText, type ObjectMeta } from "@triarch/apimachinery";
import type { NodeSample, Usage } from "./summary.ts";

export const metricsKinds = { nodes: "NodeMetrics", pods: "PodMetrics" } as const;
export type MetricsResource = keyof typeof metricsKinds;

export const metricsGroup = "metrics.k8s.io";

/** All versions have the same documents. */
const versionsOf: Readonly<Record<ServedRelease, readonly string[]>> = {
  current: ["v1", "v1beta1"],
  previous: ["v1beta1"],
};

/** The entries in discovery. */
export function metricsVersions(release: ServedRelease = "current"): readonly RemoteVersion[] {
  return versionsOf[release].map((version) => ({
    group: metricsGroup,
    version,
    groupPriority: 100,
    versionPriority: 100,
    isCurrent: true,
    resources: Object.entries(metricsKinds).map(([name, kind]) => ({
      name,
      singularName: "",
      namespaced: name === "pods",
      kind,
      verbs: ["get", "list"],
    })),
  }));
}

/** Nominal: the summary does not say over which interval the kubelet computed its CPU rate. */
const window = "10s";

export interface MetricsItem {
  readonly document: { readonly metadata: ObjectMeta };
  readonly total: { readonly cpu: string; readonly memory: string };
}

/** The metrics of a node or pod; undefined if its node's sample has none. */
export function metricsItem(
  resource: MetricsResource,
  meta: ObjectMeta,
  sample: NodeSample | undefined,
): MetricsItem | undefined {
  const containers = [...(sample?.pods.get(meta.uid ?? "") ?? [])];
  const usages = resource === "pods" ? containers.map(([, usage]) => usage) : [sample?.node ?? []].flat();
  if (usages.length === 0) return undefined;
  const timestamp = timeText(Math.min(...usages.map(({ timeMs }) => timeMs)));
  const { name = "", namespace, labels } = meta;
  const total = quantities(usages);
  const document = {
    metadata: {
      name,
      ...(namespace === undefined ? {} : { namespace }),
      ...(labels && { labels }),
      creationTimestamp: timestamp,
    },
    timestamp,
    window,
    ...(resource === "nodes"
      ? { usage: total }
      : { containers: containers.map(([name, usage]) => ({ name, usage: quantities([usage]) })) }),
  };
  return { document, total };
}

/** The Table that `kubectl get` requests. */
export function metricsTable(items: readonly MetricsItem[], apiVersion: string): object {
  const formats = { Name: "name", cpu: "quantity", memory: "quantity", Window: "duration" };
  return {
    kind: "Table",
    apiVersion,
    metadata: {},
    columnDefinitions: Object.entries(formats).map(([name, format]) => ({
      name,
      type: "string",
      format,
      description: "",
      priority: 0,
    })),
    rows: items.map(({ document: { metadata }, total }) => ({
      cells: [metadata.name, total.cpu, total.memory, window],
      object: { kind: "PartialObjectMetadata", apiVersion, metadata },
    })),
  };
}

function quantities(usages: readonly Usage[]): MetricsItem["total"] {
  const sum = (field: keyof Usage): number => usages.reduce((total, usage) => total + usage[field], 0);
  const quantity = (value: number, suffix: string): string => (value === 0 ? "0" : `${Math.ceil(value)}${suffix}`);
  return { cpu: quantity(sum("nanoCores"), "n"), memory: quantity(sum("workingSetBytes") / 1024, "Ki") };
}
