// Tables of the remaining kinds.
import {
  type CSINode,
  defaultStorageAnnotations,
  type IngressClass,
  type JsonObject,
  objectAt,
  ownField,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type PodDisruptionBudget,
  type PriorityClass,
  type RoleBinding,
  type RuntimeClass,
  type StorageClass,
  storageClassAnnotation,
  textAt,
  typed,
} from "@triarch/apimachinery";
import { lookupTable } from "@triarch/base";
import { ageOf, nameOf, orNone } from "./cells.ts";
import { ageDescription, nameDescription, type Printer } from "./columns.ts";

const defaultIngressAnnotation = "ingressclass.kubernetes.io/is-default-class";

const accessModes: Readonly<Record<string, string>> = lookupTable({
  ReadWriteOnce: "RWO",
  ReadOnlyMany: "ROX",
  ReadWriteMany: "RWX",
  ReadWriteOncePod: "RWOP",
});

function modesText(modes: readonly string[] | undefined): string {
  return Object.keys(accessModes)
    .filter((mode) => modes?.includes(mode) === true)
    .map((mode) => accessModes[mode])
    .join(",");
}

/** The legacy storage class annotation takes precedence over the field. */
function classOf(object: JsonObject): string {
  const annotations = objectAt(objectAt(object, "metadata") ?? {}, "annotations") ?? {};
  const named = ownField(annotations, storageClassAnnotation);
  return typeof named === "string" ? named : textAt(objectAt(object, "spec"), "storageClassName");
}

const volumeModeColumn = { VolumeMode: "File system or raw block device." };
const attributesColumn = { VolumeAttributesClass: "Class of the volume's attributes." };
const storageClassColumn = { StorageClass: "Class the storage is from." };
const capacityColumn = { Capacity: "Size of the storage." };
const modesColumn = { "Access Modes": "How the storage can be mounted." };

export const persistentVolumeTable: Printer = {
  columns: {
    Name: nameDescription,
    ...capacityColumn,
    ...modesColumn,
    "Reclaim Policy": "Reclaim policy of the volume.",
    Status: "Phase of the volume.",
    Claim: "Claim it is bound to.",
    ...storageClassColumn,
    ...attributesColumn,
    Reason: "Why the volume is in its phase.",
    Age: ageDescription,
    ...volumeModeColumn,
  },
  cells: (object, nowMs) => {
    const { spec, status, metadata } = typed<PersistentVolume>(object);
    const claim = spec?.claimRef === undefined ? "" : `${spec.claimRef.namespace ?? ""}/${spec.claimRef.name ?? ""}`;
    return [
      nameOf(object),
      spec?.capacity?.["storage"] ?? "",
      modesText(spec?.accessModes),
      spec?.persistentVolumeReclaimPolicy ?? "",
      metadata?.deletionTimestamp === undefined ? (status?.phase ?? "") : "Terminating",
      claim,
      classOf(object),
      spec?.volumeAttributesClassName ?? "<unset>",
      status?.reason ?? "",
      ageOf(object, nowMs),
      spec?.volumeMode ?? "<unset>",
    ];
  },
};

export const persistentVolumeClaimTable: Printer = {
  columns: {
    Name: nameDescription,
    Status: "Phase of the claim.",
    Volume: "Volume it is bound to.",
    ...capacityColumn,
    ...modesColumn,
    ...storageClassColumn,
    ...attributesColumn,
    Age: ageDescription,
    ...volumeModeColumn,
  },
  cells: (object, nowMs) => {
    const { spec, status, metadata } = typed<PersistentVolumeClaim>(object);
    const bound = (spec?.volumeName ?? "") !== "";
    return [
      nameOf(object),
      metadata?.deletionTimestamp === undefined ? (status?.phase ?? "") : "Terminating",
      spec?.volumeName ?? "",
      bound ? (status?.capacity?.["storage"] ?? "0") : "",
      bound ? modesText(status?.accessModes) : "",
      classOf(object),
      spec?.volumeAttributesClassName ?? "<unset>",
      ageOf(object, nowMs),
      spec?.volumeMode ?? "<unset>",
    ];
  },
};

export const disruptionBudgetTable: Printer = {
  columns: {
    Name: nameDescription,
    "Min Available": "Minimum number of available pods.",
    "Max Unavailable": "Maximum number of unavailable pods.",
    "Allowed Disruptions": "Number of disruptions currently allowed.",
    Age: ageDescription,
  },
  cells: (object, nowMs) => {
    const { spec, status } = typed<PodDisruptionBudget>(object);
    const allowed = status?.disruptionsAllowed ?? 0;
    return [
      nameOf(object),
      String(spec?.minAvailable ?? "N/A"),
      String(spec?.maxUnavailable ?? "N/A"),
      allowed,
      ageOf(object, nowMs),
    ];
  },
};

/** Marks the name of a default class. */
function nameText(object: JsonObject, isDefault: boolean): string {
  return isDefault ? `${nameOf(object)} (default)` : nameOf(object);
}

export const ingressClassTable: Printer = {
  columns: {
    Name: nameDescription,
    Controller: "Controller that serves the class.",
    Parameters: "Object that configures it.",
    Age: ageDescription,
  },
  cells: (object, nowMs) => {
    const { metadata, spec } = typed<IngressClass>(object);
    const { controller = "", parameters } = spec ?? {};
    const isDefault = metadata?.annotations?.[defaultIngressAnnotation] === "true";
    const kind = [parameters?.kind, parameters?.apiGroup].filter((part) => part !== undefined).join(".");
    const shown = parameters === undefined ? "" : `${kind}/${parameters.name}`;
    return [nameText(object, isDefault), controller, orNone(shown), ageOf(object, nowMs)];
  },
};

/** The table of RoleBindings and ClusterRoleBindings. */
export const roleBindingTable: Printer = {
  columns: {
    Name: nameDescription,
    Role: "Role that is granted.",
    Age: ageDescription,
    Users: "Users it is granted to.",
    Groups: "Groups it is granted to.",
    ServiceAccounts: "Service accounts it is granted to.",
  },
  cells: (object, nowMs) => {
    const { subjects = [] } = typed<RoleBinding>(object);
    const roleRef = objectAt(object, "roleRef");
    const named = (kind: string): string =>
      subjects
        .filter((subject) => subject.kind === kind)
        .map(({ name, namespace }) => (kind === "ServiceAccount" ? `${namespace ?? ""}/${name}` : name))
        .join(", ");
    const role = `${textAt(roleRef, "kind")}/${textAt(roleRef, "name")}`;
    return [nameOf(object), role, ageOf(object, nowMs), named("User"), named("Group"), named("ServiceAccount")];
  },
};

export const storageClassTable: Printer = {
  columns: {
    Name: nameDescription,
    Provisioner: "Provisioner of the volumes.",
    ReclaimPolicy: "Reclaim policy of the class's volumes.",
    VolumeBindingMode: "When volumes are provisioned and bound.",
    AllowVolumeExpansion: "Whether volumes can be expanded.",
    Age: ageDescription,
  },
  cells: (object, nowMs) => {
    const { metadata, provisioner, reclaimPolicy, volumeBindingMode, allowVolumeExpansion } =
      typed<StorageClass>(object);
    const isDefault = defaultStorageAnnotations.some((key) => metadata?.annotations?.[key] === "true");
    const [reclaim, binding] = [reclaimPolicy ?? "Delete", volumeBindingMode ?? "Immediate"];
    return [
      nameText(object, isDefault),
      provisioner,
      reclaim,
      binding,
      allowVolumeExpansion ?? false,
      ageOf(object, nowMs),
    ];
  },
};

export const csiNodeTable: Printer = {
  columns: { Name: nameDescription, Drivers: "CSI drivers on the node.", Age: ageDescription },
  cells: (object, nowMs) => [nameOf(object), (typed<CSINode>(object).spec?.drivers ?? []).length, ageOf(object, nowMs)],
};

export const priorityClassTable: Printer = {
  columns: {
    Name: nameDescription,
    Value: "Priority of the class's pods.",
    "Global-Default": "Whether this is the default priority class.",
    Age: ageDescription,
    PreemptionPolicy: "Whether its pods may preempt others.",
  },
  cells: (object, nowMs) => {
    const { value, globalDefault, preemptionPolicy } = typed<PriorityClass>(object);
    return [nameOf(object), value ?? 0, globalDefault ?? false, ageOf(object, nowMs), preemptionPolicy ?? ""];
  },
};

export const runtimeClassTable: Printer = {
  columns: { Name: nameDescription, Handler: "Runtime handler of the class.", Age: ageDescription },
  cells: (object, nowMs) => [nameOf(object), typed<RuntimeClass>(object).handler, ageOf(object, nowMs)],
};
