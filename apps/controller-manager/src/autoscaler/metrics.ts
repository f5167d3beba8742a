// Reads one metric of an autoscaler from the resource, custom or external metrics API.
import {
  labelSelectorMatcher,
  parseTime,
  type MetricIdentifier,
  type MetricSpec,
  type MetricStatus,
  type ObjectMetricSource,
  type ResourceMetricSource,
} from "@triarch/apimachinery";
import { messageOf, parseDurationMs } from "@triarch/base";
import type { KubeClient } from "@triarch/client";
import {
  milliOf,
  proposeFromPods,
  proposeFromTotal,
  type PodSample,
  type ReplicaProposal,
  type ScaledWorkload,
} from "@triarch/reconcile";
import { resourceName } from "../discovery.ts";
import { hasCode, ignore } from "../toolkit/errors.ts";
import { getJson, type Scales } from "../toolkit/scales.ts";

/** Where to read, and for which pods. */
export interface MetricScope {
  readonly client: KubeClient;
  readonly scales: Scales;
  readonly namespace: string;
  readonly labelSelector: string;
  readonly workload: ScaledWorkload;
}

/** An evaluated metric. `description` names it in conditions and events. */
export interface MetricReading {
  readonly replicas: number;
  readonly status: MetricStatus;
  readonly description: string;
}

interface PodMetrics {
  readonly metadata: { readonly name: string };
  readonly timestamp: string;
  readonly window: string;
  readonly containers: readonly { readonly name: string; readonly usage: Readonly<Record<string, string>> }[];
}

interface MetricValue {
  readonly describedObject?: { readonly name: string };
  readonly value: string;
}

/** @throws Error with the message for the ScalingActive condition */
export async function readMetric(scope: MetricScope, spec: MetricSpec): Promise<MetricReading> {
  const reading = (
    field: keyof MetricStatus,
    { replicas, current }: ReplicaProposal,
    description: string,
  ): MetricReading => ({
    replicas,
    description,
    status: { type: spec.type, [field]: { ...(spec[field] as object), target: undefined, current } },
  });
  const { workload, namespace, labelSelector } = scope;
  const { pods, object, external } = spec;
  const resource = spec.resource ?? spec.containerResource;
  if (resource !== undefined) {
    const relative = resource.target.averageValue === undefined;
    const proposal = await explained(
      `failed to get ${resource.name} ${relative ? "utilization" : "usage"}`,
      proposeFromResource(scope, resource),
    );
    const [field, noun] =
      resource === spec.resource
        ? (["resource", "resource"] as const)
        : (["containerResource", "container resource"] as const);
    return reading(
      field,
      proposal,
      `${resource.name} ${noun}${relative ? " utilization (percentage of request)" : ""}`,
    );
  }
  if (pods !== undefined) {
    const values = await customMetric(scope, "pods/*", pods.metric, { labelSelector });
    const samples = new Map(
      values.map(({ describedObject, value }) => [
        describedObject?.name ?? "",
        { milli: milliOf(value), windowStartMs: 0 },
      ]),
    );
    return reading(
      "pods",
      proposeFromPods(workload, { target: pods.target, samples }),
      `pods metric ${pods.metric.name}`,
    );
  }
  if (object !== undefined) {
    const values = await customMetric(scope, await objectPath(scope, object), object.metric, {});
    return reading(
      "object",
      proposeFromTotal(workload, object.target, total(values)),
      `${object.describedObject.kind} metric ${object.metric.name}`,
    );
  }
  if (external === undefined) throw new Error(`unknown metric source type "${spec.type}"`);
  const { name } = external.metric;
  const path = `external.metrics.k8s.io/v1beta1/namespaces/${namespace}/${encodeURIComponent(name)}`;
  const values = await explained(
    `unable to get external metric ${namespace}/${name}`,
    list<MetricValue>(scope, path, { labelSelector: selectorOf(external.metric) }),
  );
  return reading("external", proposeFromTotal(workload, external.target, total(values)), `external metric ${name}`);
}

async function proposeFromResource(
  scope: MetricScope,
  { name: resource, container, target }: ResourceMetricSource & { readonly container?: string },
): Promise<ReplicaProposal> {
  const { namespace, labelSelector } = scope;
  const read = (version: string) =>
    list<PodMetrics>(scope, `metrics.k8s.io/${version}/namespaces/${namespace}/pods`, { labelSelector });
  // The built-in API and every metrics-server so far serve v1beta1. A later one may register only v1.
  const items = await read("v1beta1")
    .catch(ignore(404))
    .then((values) => values ?? read("v1"))
    .catch((error: unknown) => {
      const cause = hasCode(error, 404)
        ? "the server could not find the requested resource (get pods.metrics.k8s.io)"
        : messageOf(error);
      throw new Error(
        `unable to get metrics for resource ${resource}: unable to fetch metrics from resource metrics API: ${cause}`,
      );
    });
  const samples = new Map<string, PodSample>();
  for (const { metadata, containers, timestamp, window } of items) {
    const values = containers.filter(({ name }) => (container ?? name) === name).map(({ usage }) => usage[resource]);
    if (values.length === 0 || values.includes(undefined)) continue;
    const milli = values.reduce((sum, value) => sum + milliOf(value), 0);
    samples.set(metadata.name, { milli, windowStartMs: (parseTime(timestamp) ?? 0) - (parseDurationMs(window) ?? 0) });
  }
  return proposeFromPods(scope.workload, { target, samples, resource, container });
}

async function objectPath({ scales }: MetricScope, { describedObject }: ObjectMetricSource): Promise<string> {
  // An autoscaler can read the metrics of its own namespace only.
  if (describedObject.kind === "Namespace") return "metrics";
  return `${resourceName(await scales.resourceOf(describedObject))}/${encodeURIComponent(describedObject.name)}`;
}

/** Adapters serve v1beta2, v1beta1 or both. */
function customMetric(
  scope: MetricScope,
  subject: string,
  metric: MetricIdentifier,
  query: Record<string, string>,
): Promise<readonly MetricValue[]> {
  const path = `namespaces/${scope.namespace}/${subject}/${encodeURIComponent(metric.name)}`;
  const read = (version: string) =>
    list<MetricValue>(scope, `custom.metrics.k8s.io/${version}/${path}`, {
      ...query,
      metricLabelSelector: selectorOf(metric),
    });
  return explained(
    `unable to get metric ${metric.name}`,
    read("v1beta2")
      .catch(ignore(404))
      .then((values) => values ?? read("v1beta1")),
  );
}

async function list<T>({ client }: MetricScope, path: string, query: Record<string, string>): Promise<readonly T[]> {
  const { items } = await getJson<{ items?: readonly T[] | null }>(
    client,
    `/apis/${path}?${new URLSearchParams(query).toString()}`,
  );
  if (!items?.length) throw new Error("no metrics returned");
  return items;
}

function explained<T>(context: string, request: Promise<T>): Promise<T> {
  return request.catch((cause: unknown) => Promise.reject(new Error(`${context}: ${messageOf(cause)}`, { cause })));
}

function selectorOf({ selector = {} }: MetricIdentifier): string {
  return labelSelectorMatcher(selector).toString();
}

function total(values: readonly MetricValue[]): number {
  return values.reduce((sum, { value }) => sum + milliOf(value), 0);
}
