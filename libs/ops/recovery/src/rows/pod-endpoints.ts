// The entries of EndpointSlices and Endpoints that name a pod. A saved one may have an address that another pod has by
// now, and every node would send the Service's requests there until the controllers have corrected it. Pure.
import { isObject, listAt, objectAt, textAt, type JsonObject, type JsonValue } from "@triarch/apimachinery";
import type { EditableRows, RowEditor } from "./row-edits.ts";
import { metadataField } from "./stored-objects.ts";

export interface PodEndpoint {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly address: string;
}

/** A mirror of each Endpoints object without a selector is among them, so they name every such pod. */
export const slicePrefix = "/registry/endpointslices/";
const endpointsPrefix = "/registry/services/endpoints/";
const podPrefix = "/registry/pods/";

/** The pods and addresses in the slices, for `withdrawEndpoints`. */
export function endpointsIn(rows: EditableRows): ReadonlySet<string> {
  return new Set([...rows.objects(slicePrefix)].flatMap(([, slice]) => podEndpointsOf(slice).map(idOf)));
}

/**
 * Removes each address that its pod is not known to have now, also from the pod, or the controllers would put it back.
 * The kubelet reports it again if the pod still runs.
 *
 * @param present those of the newest state of the cluster; undefined if none is known
 */
export function withdrawEndpoints(present: ReadonlySet<string> | undefined): RowEditor {
  const isStale = (endpoint: PodEndpoint): boolean => present?.has(idOf(endpoint)) !== true;
  const edit = (rows: EditableRows): string[] => {
    for (const [key, object] of [...rows.objects(slicePrefix), ...rows.objects(endpointsPrefix)]) {
      const stale = podEndpointsOf(object).filter(isStale);
      if (stale.length > 0) rows.putObject(key, withoutEndpoints(object, isStale));
      for (const endpoint of stale) withdrawFromPod(rows, endpoint);
    }
    return [];
  };
  return { prefixes: [slicePrefix, endpointsPrefix, podPrefix], edit };
}

function withdrawFromPod(rows: EditableRows, { namespace, name, uid, address }: PodEndpoint): void {
  const key = `${podPrefix}${namespace}/${name}`;
  const pod = rows.changes.has(key) ? undefined : rows.object(key);
  if (pod === undefined || metadataField(pod, "uid") !== uid || !hasAddress(pod, address)) return;
  rows.putObject(key, { ...pod, status: { ...objectAt(pod, "status"), podIP: undefined, podIPs: undefined } });
}

export function hasAddress(pod: JsonObject, address: string): boolean {
  const status = objectAt(pod, "status") ?? {};
  return status["podIP"] === address || objectsAt(status, "podIPs").some(({ ip }) => ip === address);
}

/** @param object an EndpointSlice or an Endpoints object */
export function podEndpointsOf(object: JsonObject): PodEndpoint[] {
  const ofSubsets = objectsAt(object, "subsets").flatMap((subset) => [
    ...objectsAt(subset, "addresses"),
    ...objectsAt(subset, "notReadyAddresses"),
  ]);
  return [...objectsAt(object, "endpoints"), ...ofSubsets].flatMap((entry) => podEndpointOf(object, entry) ?? []);
}

/** @param object an EndpointSlice or an Endpoints object */
export function withoutEndpoints(object: JsonObject, isStale: (endpoint: PodEndpoint) => boolean): JsonObject {
  const kept = (parent: JsonObject, field: string): JsonValue[] =>
    objectsAt(parent, field).filter((entry) => {
      const endpoint = podEndpointOf(object, entry);
      return endpoint === undefined || !isStale(endpoint);
    });
  if (!("subsets" in object)) return { ...object, endpoints: kept(object, "endpoints") };
  // The API stores no empty list, and accepts no subset without an address.
  const subsets = objectsAt(object, "subsets").flatMap((subset): JsonObject[] => {
    const { addresses: _ready, notReadyAddresses: _notReady, ...rest } = subset;
    const lists = ["addresses", "notReadyAddresses"].map((field) => [field, kept(subset, field)] as const);
    const filled = lists.filter(([, entries]) => entries.length > 0);
    return filled.length === 0 ? [] : [{ ...rest, ...Object.fromEntries(filled) }];
  });
  const { subsets: _saved, ...others } = object;
  return subsets.length === 0 ? others : { ...others, subsets };
}

function podEndpointOf(object: JsonObject, entry: JsonObject): PodEndpoint | undefined {
  const target = objectAt(entry, "targetRef");
  const address = entry["ip"] ?? listAt(entry, "addresses")[0];
  if (textAt(target, "kind") !== "Pod" || typeof address !== "string") return undefined;
  const namespace = textAt(target, "namespace") || metadataField(object, "namespace");
  return { namespace, name: textAt(target, "name"), uid: textAt(target, "uid"), address };
}

function idOf({ namespace, name, uid, address }: PodEndpoint): string {
  return `${namespace}/${name} ${uid} ${address}`;
}

function objectsAt(parent: JsonObject, field: string): JsonObject[] {
  return listAt(parent, field).filter(isObject);
}
