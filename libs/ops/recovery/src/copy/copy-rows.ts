// Cuts the rows of a copy off from the original. Each editor returns what it left out. Pure.
import {
  guardLeaseName,
  guardNamespace,
  holderLeasePrefix,
  isObject,
  listAt,
  objectAt,
  rosterName,
  textAt,
  type JsonObject,
} from "@triarch/apimachinery";
import { backupKeyPrefix, encodeSchedule, snapshotScheduleKey } from "@triarch/backups";
import { getsFilesBack } from "../rows/file-requests.ts";
import { withdrawEndpoints } from "../rows/pod-endpoints.ts";
import type { EditableRows, RowEditor } from "../rows/row-edits.ts";
import { metadataField } from "../rows/stored-objects.ts";
import { fieldsInCopy, type CopyDecision } from "./classification.ts";
import { workloadEditors } from "./copy-workloads.ts";

const prefixes = {
  own: "/registry/triarch.dev/",
  services: "/registry/services/specs/",
  nodes: "/registry/minions/",
  deviceClaims: "/registry/resourceclaims/",
  volumes: "/registry/persistentvolumes/",
};
/** The original's API servers, guards and devices, and the attachments that the copy would detach from the original's machines. */
const omittedPrefixes = [
  "/registry/masterleases/",
  `/registry/leases/${guardNamespace}/${guardLeaseName("")}`,
  `/registry/leases/${guardNamespace}/${holderLeasePrefix}`,
  `/registry/configmaps/${guardNamespace}/${rosterName}`,
  "/registry/resourceslices/",
  "/registry/volumeattachments/",
];
const apiEndpointKeys = [
  "/registry/services/endpoints/default/kubernetes",
  "/registry/endpointslices/default/kubernetes",
];
/** An operator who wants the copy to use the original's volumes gives a node this label. */
const volumesLabel = "triarch.dev/original-volumes";
const namesListedMax = 10;

export const copyEditors: readonly RowEditor[] = [
  { prefixes: [backupKeyPrefix], edit: stopBackups },
  { prefixes: [prefixes.own], edit: filterOwnObjects },
  { prefixes: [prefixes.services], edit: releaseAddresses },
  { prefixes: [prefixes.nodes, ...omittedPrefixes], edit: forgetMachines },
  { prefixes: [prefixes.volumes], edit: fenceVolumes },
  { prefixes: [prefixes.deviceClaims], edit: deallocateDevices },
  ...workloadEditors,
  withdrawEndpoints(undefined),
];

/** Whether a copy may lack this key of the original. */
export function isLeftOutOfCopy(key: string): boolean {
  return [prefixes.own, ...omittedPrefixes].some((prefix) => key.startsWith(prefix));
}

function stopBackups(rows: EditableRows): string[] {
  for (const key of rows.keys(backupKeyPrefix)) rows.omit(key);
  rows.put(snapshotScheduleKey, encodeSchedule(undefined));
  return ["the backup schedule and the recovery key"];
}

function filterOwnObjects(rows: EditableRows): string[] {
  const decisions = new Map(Object.entries(fieldsInCopy));
  const leftOut = { pools: [] as string[], drills: [] as string[], operations: [] as string[] };
  for (const [key, object] of rows.objects(prefixes.own)) {
    const [kind, name, original] = [
      textAt(object, "kind"),
      metadataField(object, "name"),
      objectAt(object, "spec") ?? {},
    ];
    const spec = copiedFields(original, decisions.get(kind)?.spec);
    const status = copiedFields(objectAt(object, "status"), decisions.get(kind)?.status);
    if (spec === undefined && status === undefined) rows.omit(key);
    else rows.putObject(key, { ...object, spec, status });
    if (kind === "NodePool") leftOut.pools.push(name);
    if (kind === "Drill") leftOut.drills.push(name);
    if (kind === "Cluster") leftOut.operations.push(...Object.keys(objectAt(original, "operations") ?? {}));
  }
  return [
    ...listing("the NodePools", leftOut.pools),
    ...listing("the schedules and results of the drills", leftOut.drills),
    ...listing("the requested operations", leftOut.operations),
  ];
}

function copiedFields(fields: JsonObject = {}, decisions: Readonly<Record<string, CopyDecision>> = {}) {
  const copied = Object.entries(fields).filter(([name]) => decisions[name] === "copied");
  return copied.length === 0 ? undefined : Object.fromEntries(copied);
}

function releaseAddresses(rows: EditableRows): string[] {
  const names: string[] = [];
  for (const [key, service] of rows.objects(prefixes.services)) {
    const spec = objectAt(service, "spec") ?? {};
    if (spec["type"] !== "LoadBalancer") continue;
    rows.putObject(key, { ...service, spec: { ...spec, loadBalancerIP: undefined }, status: { loadBalancer: {} } });
    names.push(key.slice(prefixes.services.length));
  }
  return listing("the load balancer addresses of", names);
}

/** With their addresses, `kubectl exec` on the copy would reach the original's containers. */
function forgetMachines(rows: EditableRows): string[] {
  for (const key of [...omittedPrefixes.flatMap((prefix) => rows.keys(prefix)), ...apiEndpointKeys]) rows.omit(key);
  const names: string[] = [];
  for (const [key, node] of rows.objects(prefixes.nodes)) {
    const forgotten = { addresses: undefined, volumesAttached: undefined, volumesInUse: undefined };
    rows.putObject(key, { ...node, status: { ...objectAt(node, "status"), ...forgotten } });
    names.push(metadataField(node, "name"));
  }
  return listing("the addresses of the Nodes", names);
}

/**
 * The copy never deletes a volume of the original, and schedules no pod that uses one. A local-path volume becomes the
 * copy's own: its fence lasts until the provisioner gives it one of the copy's nodes.
 */
function fenceVolumes(rows: EditableRows): string[] {
  const names: string[] = [];
  for (const [key, volume] of rows.objects(prefixes.volumes)) {
    const spec = objectAt(volume, "spec") ?? {};
    const required = objectAt(objectAt(spec, "nodeAffinity") ?? {}, "required") ?? {};
    const terms: JsonObject[] = listAt(required, "nodeSelectorTerms").filter(isObject);
    const nodeSelectorTerms = (terms.length > 0 ? terms : [{}]).map((term) => ({
      ...term,
      matchExpressions: [...listAt(term, "matchExpressions"), { key: volumesLabel, operator: "Exists" }],
    }));
    const staysOriginal = !getsFilesBack(volume);
    const retained = staysOriginal && { persistentVolumeReclaimPolicy: "Retain" };
    rows.putObject(key, {
      ...volume,
      spec: { ...spec, ...retained, nodeAffinity: { required: { nodeSelectorTerms } } },
    });
    if (staysOriginal) names.push(metadataField(volume, "name"));
  }
  return listing(`the deletion, and the use on nodes without the label ${volumesLabel}, of the volumes`, names);
}

/** A device on the network would otherwise serve both clusters. The copy's drivers publish the devices that it has. */
function deallocateDevices(rows: EditableRows): string[] {
  const names: string[] = [];
  for (const [key, claim] of rows.objects(prefixes.deviceClaims)) {
    if (objectAt(claim, "status")?.["allocation"] === undefined) continue;
    rows.putObject(key, { ...claim, status: {} });
    names.push(key.slice(prefixes.deviceClaims.length));
  }
  return listing("the devices of the ResourceClaims", names);
}

function listing(what: string, names: readonly string[]): string[] {
  const more = names.length > namesListedMax ? ` and ${names.length - namesListedMax} more` : "";
  return names.length === 0 ? [] : [`${what} ${names.slice(0, namesListedMax).join(", ")}${more}`];
}
