// Tables of namespaces, nodes, configuration, events, leases and the control plane's health.
import {
  type ComponentStatus,
  type Event,
  type EventsV1Event,
  type JsonObject,
  type Lease,
  type Namespace,
  type Node,
  objectAt,
  type Secret,
  textAt,
  typed,
} from "@triarch/apimachinery";
import { ageOf, nameOf, sinceText } from "./cells.ts";
import { ageDescription, nameDescription, type Printer } from "./columns.ts";

const roleLabelPrefix = "node-role.kubernetes.io/";
const roleLabel = "kubernetes.io/role";
const dataColumn = { Data: "Number of keys." };

export const namespaceTable: Printer = {
  columns: { Name: nameDescription, Status: "Phase of the namespace.", Age: ageDescription },
  cells: (object, nowMs) => [nameOf(object), typed<Namespace>(object).status?.phase ?? "", ageOf(object, nowMs)],
};

export const nodeTable: Printer = {
  columns: {
    Name: nameDescription,
    Status: "Whether the node is ready and schedulable.",
    Roles: "Roles of the node, from its labels.",
    Age: ageDescription,
    Version: "Version of the kubelet.",
    "Internal-IP": "Address inside the cluster.",
    "External-IP": "Address outside the cluster.",
    "OS-Image": "Operating system image that the node reports.",
    "Kernel-Version": "Version of the kernel.",
    "Container-Runtime": "Container runtime and its version.",
  },
  unread: { status: { images: true } },
  cells: (object, nowMs) => {
    const { status } = typed<Node>(object);
    const info = status?.nodeInfo;
    const address = (type: string): string =>
      (status?.addresses ?? []).find((entry) => entry.type === type)?.address ?? "<none>";
    return [
      nameOf(object),
      nodeStatus(typed<Node>(object)),
      nodeRoles(object),
      ageOf(object, nowMs),
      info?.kubeletVersion ?? "",
      address("InternalIP"),
      address("ExternalIP"),
      orUnknown(info?.osImage),
      kernelText(info?.kernelVersion, info?.architecture),
      orUnknown(info?.containerRuntimeVersion),
    ];
  },
};

function nodeStatus({ spec, status }: Node): string {
  const ready = (status?.conditions ?? []).find(({ type }) => type === "Ready");
  const state = ready === undefined ? "Unknown" : ready.status === "True" ? "Ready" : "NotReady";
  return spec?.unschedulable === true ? `${state},SchedulingDisabled` : state;
}

function nodeRoles(object: JsonObject): string {
  const labels = objectAt(objectAt(object, "metadata") ?? {}, "labels") ?? {};
  const roles = new Set<string>();
  for (const key of Object.keys(labels)) {
    const role =
      key === roleLabel
        ? textAt(labels, key)
        : key.startsWith(roleLabelPrefix)
          ? key.slice(roleLabelPrefix.length)
          : "";
    if (role !== "") roles.add(role);
  }
  return roles.size === 0 ? "<none>" : [...roles].sort().join(",");
}

function kernelText(version: string | undefined, architecture = ""): string {
  return architecture === "" ? orUnknown(version) : `${orUnknown(version)} (${architecture})`;
}

function orUnknown(text: string | undefined): string {
  return text === undefined || text === "" ? "<unknown>" : text;
}

export const configMapTable: Printer = {
  columns: { Name: nameDescription, ...dataColumn, Age: ageDescription },
  cells: (object, nowMs) => [nameOf(object), keys(object, "data") + keys(object, "binaryData"), ageOf(object, nowMs)],
  unread: { data: { "*": true }, binaryData: { "*": true } },
};

export const secretTable: Printer = {
  columns: { Name: nameDescription, Type: "Type of the secret.", ...dataColumn, Age: ageDescription },
  cells: (object, nowMs) => [
    nameOf(object),
    typed<Secret>(object).type ?? "",
    keys(object, "data"),
    ageOf(object, nowMs),
  ],
  unread: { data: { "*": true } },
};

export const serviceAccountTable: Printer = {
  columns: { Name: nameDescription, Age: ageDescription },
  cells: (object, nowMs) => [nameOf(object), ageOf(object, nowMs)],
};

function keys(object: JsonObject, field: string): number {
  return Object.keys(objectAt(object, field) ?? {}).length;
}

export const leaseTable: Printer = {
  columns: { Name: nameDescription, Holder: "Identity of the lease holder.", Age: ageDescription },
  cells: (object, nowMs) => [nameOf(object), typed<Lease>(object).spec?.holderIdentity ?? "", ageOf(object, nowMs)],
};

export const componentStatusTable: Printer = {
  columns: {
    Name: nameDescription,
    Status: "Whether the component is healthy.",
    Message: "Message of the health check.",
    Error: "The error of the health check.",
  },
  cells: (object) => {
    const healthy = (typed<ComponentStatus>(object).conditions ?? []).find(({ type }) => type === "Healthy");
    const state = healthy === undefined ? "Unknown" : healthy.status === "True" ? "Healthy" : "Unhealthy";
    return [nameOf(object), state, healthy?.message ?? "", healthy?.error ?? ""];
  },
};

export const eventTable: Printer = {
  columns: {
    "Last Seen": "Time since the event last occurred.",
    Type: "Normal or Warning.",
    Reason: "Machine-readable reason for the event.",
    Object: "The object that the event is about.",
    Subobject: "The part of the object that the event is about.",
    Source: "The component that reported the event.",
    Message: "Human-readable description of the event.",
    "First Seen": "Time since the event first occurred.",
    Count: "Number of occurrences.",
    Name: nameDescription,
  },
  cells: (object, nowMs) => {
    const event = commonEvent(object);
    const first = sinceText(event.firstTime ?? event.eventTime, nowMs);
    const last = event.lastTime === undefined ? first : sinceText(event.lastTime, nowMs);
    const { kind = "", name = "", fieldPath = "" } = event.about ?? {};
    return [
      event.series === undefined ? last : sinceText(event.series.lastObservedTime, nowMs),
      event.type ?? "",
      event.reason ?? "",
      name === "" ? kind.toLowerCase() : `${kind.toLowerCase()}/${name}`,
      fieldPath,
      event.source,
      event.message.trim(),
      first,
      event.series?.count ?? (event.count === 0 ? 1 : event.count),
      nameOf(object),
    ];
  },
};

/** Returns the fields of an event of either API group under common names. */
function commonEvent(object: JsonObject) {
  const core = typed<Partial<Event>>(object);
  const modern = typed<Partial<EventsV1Event>>(object);
  const source = core.source ?? modern.deprecatedSource ?? {};
  const component = firstText(source.component, core.reportingComponent, modern.reportingController);
  const host = firstText(source.host, core.reportingInstance);
  return {
    about: core.involvedObject ?? modern.regarding,
    type: core.type,
    reason: core.reason,
    message: core.message ?? modern.note ?? "",
    series: core.series,
    eventTime: core.eventTime,
    firstTime: core.firstTimestamp ?? modern.deprecatedFirstTimestamp,
    lastTime: core.lastTimestamp ?? modern.deprecatedLastTimestamp,
    count: core.count ?? modern.deprecatedCount ?? 0,
    source: host === "" ? component : `${component}, ${host}`,
  };
}

function firstText(...texts: readonly (string | undefined)[]): string {
  return texts.find((text) => text !== undefined && text !== "") ?? "";
}
