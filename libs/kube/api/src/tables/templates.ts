// Tables of ReplicationController, PodTemplate, ControllerRevision and ResourceQuota.
import {
  type ControllerRevision,
  type PodTemplate,
  type ReplicationController,
  type ResourceQuota,
  typed,
} from "@triarch/apimachinery";
import { ageOf, containersText, imagesText, labelsText, nameOf } from "./cells.ts";
import { replicaCells } from "./workloads.ts";
import { ageDescription, nameDescription, type Printer } from "./columns.ts";

const containersColumn = { Containers: "Names of the template's containers." };
const imagesColumn = { Images: "Images of the template's containers." };

export const replicationControllerTable: Printer = {
  columns: {
    Name: nameDescription,
    Desired: "The desired number of pods.",
    Current: "Pods that exist.",
    Ready: "Pods that are ready.",
    Age: ageDescription,
    ...containersColumn,
    ...imagesColumn,
    Selector: "Label selector of the pods.",
  },
  cells: (object, nowMs) => {
    return [...replicaCells(object, nowMs), labelsText(typed<ReplicationController>(object).spec?.selector)];
  },
};

export const podTemplateTable: Printer = {
  columns: { Name: nameDescription, ...containersColumn, ...imagesColumn, "Pod Labels": "Labels that its pods get." },
  cells: (object) => {
    const { template } = typed<PodTemplate>(object);
    const containers = template?.spec?.containers;
    return [nameOf(object), containersText(containers), imagesText(containers), labelsText(template?.metadata?.labels)];
  },
};

export const controllerRevisionTable: Printer = {
  columns: {
    Name: nameDescription,
    Controller: "The controller that owns the revision.",
    Revision: "Revision number; the newest is the highest.",
    Age: ageDescription,
  },
  cells: (object, nowMs) => {
    const { metadata, revision } = typed<ControllerRevision>(object);
    const owner = (metadata?.ownerReferences ?? []).find(({ controller }) => controller === true);
    return [nameOf(object), owner === undefined ? "<none>" : ownerText(owner), revision ?? 0, ageOf(object, nowMs)];
  },
};

interface Owner {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
}

/** `daemonset.apps/name` */
function ownerText({ apiVersion, kind, name }: Owner): string {
  const group = apiVersion.includes("/") ? `.${apiVersion.split("/")[0] ?? ""}` : "";
  return `${kind.toLowerCase()}${group}/${name}`;
}

export const resourceQuotaTable: Printer = {
  columns: {
    Name: nameDescription,
    Request: "Usage and quota of requests and object counts.",
    Limit: "Usage and quota of limits.",
    Age: ageDescription,
  },
  cells: (object, nowMs) => {
    const { status } = typed<ResourceQuota>(object);
    const names = Object.keys(status?.hard ?? {}).sort();
    const shown = (name: string): string => `${name}: ${status?.used?.[name] ?? "0"}/${status?.hard?.[name] ?? "0"}`;
    const limits = names.filter((name) => name.startsWith("limits"));
    const others = names.filter((name) => !name.startsWith("limits"));
    return [nameOf(object), others.map(shown).join(", "), limits.map(shown).join(", "), ageOf(object, nowMs)];
  },
};
