// Validates the spec of a PersistentVolume: its source, capacity and node affinity.
import {
  dns1123Label,
  dns1123Subdomain,
  forbidden,
  invalid,
  type JsonObject,
  notSupported,
  objectAt,
  ownField,
  type PersistentVolumeSpec,
  required,
  textAt,
  typed,
} from "@triarch/apimachinery";
import { fieldOrEmptied } from "../structure/emptied.ts";
import { checkEnum, checkRequiredText, checkText, type Errors } from "./basics.ts";
import { checkIscsi, sessionNameText, sessionNameTooLong } from "./iscsi.ts";
import { checkBasicAmount, checkPositiveAmount } from "./resources.ts";
import { checkNodeSelector } from "./scheduling.ts";
import { checkAccessModes, checkVolumeMode } from "./storage.ts";
import { checkNoBacksteps } from "./volume-files.ts";
import {
  checkDriverName,
  checkStorageOs,
  forbiddenSourcePaths,
  requireTexts,
  sharedSources,
  type SourceCheck,
  sourcePaths,
} from "./volume-sources.ts";

const reclaimPolicies = ["Delete", "Recycle", "Retain"];

/** The first source that is set, in this order, is validated. Any others are rejected. */
const sourceOrder = [
  "hostPath",
  "gcePersistentDisk",
  "awsElasticBlockStore",
  "glusterfs",
  "flocker",
  "nfs",
  "rbd",
  "quobyte",
  "cephfs",
  "iscsi",
  "cinder",
  "fc",
  "flexVolume",
  "azureFile",
  "vsphereVolume",
  "photonPersistentDisk",
  "portworxVolume",
  "azureDisk",
  "scaleIO",
  "local",
  "storageos",
  "csi",
];

/** The source fields of the spec, which are immutable. */
export const persistentVolumeSources: readonly string[] = sourceOrder;

export function checkPersistentVolumeSpec(errors: Errors, path: string, object: JsonObject, name: string): void {
  const spec = typed<PersistentVolumeSpec>(object);
  if ((spec.accessModes ?? []).length === 0) errors.push(required(`${path}.accessModes`));
  checkAccessModes(errors, `${path}.accessModes`, spec.accessModes ?? []);
  checkCapacity(errors, `${path}.capacity`, fieldOrEmptied(object, "capacity") as PersistentVolumeSpec["capacity"]);
  const policy = spec.persistentVolumeReclaimPolicy ?? "";
  checkEnum(errors, `${path}.persistentVolumeReclaimPolicy`, policy, reclaimPolicies, "allowed");
  if (spec.nodeAffinity !== undefined) {
    const field = `${path}.nodeAffinity.required`;
    const { required: selector } = spec.nodeAffinity;
    if (selector === undefined) errors.push(required(field, "must specify required node constraints"));
    else checkNodeSelector(errors, field, selector.nodeSelectorTerms);
  }
  checkSource(errors, path, object, name);
  const root = /^\/(?:\.?\/)*\.?$/.test(spec.hostPath?.path ?? "");
  if (root && policy === "Recycle") {
    const text = "may not be 'recycle' for a hostPath mount of '/'";
    errors.push(forbidden(`${path}.persistentVolumeReclaimPolicy`, text));
  }
  const className = spec.storageClassName ?? "";
  if (className !== "") checkText(errors, `${path}.storageClassName`, className, dns1123Subdomain);
  checkVolumeMode(errors, `${path}.volumeMode`, spec.volumeMode);
  checkAttributesClass(errors, path, spec);
}

/** Validates the inline volume spec of a VolumeAttachment, which may have only what the CSI driver needs. */
export function checkInlineVolumeSpec(errors: Errors, path: string, object: JsonObject): void {
  const spec = typed<PersistentVolumeSpec>(object);
  const inline = "in the context of inline volumes";
  const reject = (field: string): number =>
    errors.push(forbidden(`${path}.${field}`, `may not be specified ${inline}`));
  if (spec.claimRef !== undefined) reject("claimRef");
  if (Object.keys(spec.capacity ?? {}).length > 0) reject("capacity");
  if (spec.csi === undefined) errors.push(required(`${path}.csi`, `has to be specified ${inline}`));
  if ((spec.accessModes ?? []).length === 0) errors.push(required(`${path}.accessModes`));
  checkAccessModes(errors, `${path}.accessModes`, spec.accessModes ?? []);
  if ((spec.persistentVolumeReclaimPolicy ?? "Retain") !== "Retain") {
    errors.push(forbidden(`${path}.persistentVolumeReclaimPolicy`, `may only be Retain ${inline}`));
  }
  if (spec.nodeAffinity !== undefined) reject("nodeAffinity");
  const { nodeAffinity: _, ...withoutAffinity } = object;
  checkSource(errors, path, withoutAffinity, "");
  if ((spec.storageClassName ?? "") !== "") reject("storageClassName");
  if ((spec.volumeMode ?? "Filesystem") !== "Filesystem") {
    errors.push(forbidden(`${path}.volumeMode`, `may not specify volumeMode other than Filesystem ${inline}`));
  }
}

function checkCapacity(errors: Errors, path: string, capacity: PersistentVolumeSpec["capacity"]): void {
  const names = Object.keys(capacity ?? {});
  if (names.length === 0) errors.push(required(path));
  if (names.length !== 1 || names[0] !== "storage") {
    errors.push({ ...notSupported(path, null, ["storage"]), badValue: capacity });
  }
  for (const [name, value] of Object.entries(capacity ?? {})) {
    checkBasicAmount(errors, `${path}[${name}]`, value);
    checkPositiveAmount(errors, `${path}[${name}]`, value);
  }
}

function checkAttributesClass(errors: Errors, path: string, spec: PersistentVolumeSpec): void {
  const name = spec.volumeAttributesClassName;
  if (name === undefined) return;
  const field = `${path}.volumeAttributesClassName`;
  if (name === "") errors.push(required(field, "an empty string is disallowed"));
  else checkText(errors, field, name, dns1123Subdomain);
  if (spec.csi === undefined) {
    errors.push(required(`${path}.csi`, "has to be specified when using volumeAttributesClassName"));
  }
}

function checkSource(errors: Errors, path: string, spec: JsonObject, name: string): void {
  const present = sourceOrder.filter((field) => objectAt(spec, field) !== undefined);
  if (present.length === 0) errors.push(required(path, "must specify a volume type"));
  present.forEach((field, i) => {
    const source = objectAt(spec, field) ?? {};
    // A flexVolume is validated even if another source precedes it.
    if (i > 0 && field !== "flexVolume") {
      errors.push(
        forbidden(`${path}.${forbiddenSourcePaths[field] ?? field}`, "may not specify more than 1 volume type"),
      );
      return;
    }
    const at = `${path}.${sourcePaths[field] ?? field}`;
    sharedSources[field]?.(errors, at, source);
    if (field === "iscsi") {
      requireTexts(errors, at, source, ["targetPortal"]);
      if (sessionNameTooLong(name, source)) {
        errors.push(invalid(`${at}.targetportal`, textAt(source, "targetPortal"), sessionNameText));
      }
    }
    ownSources[field]?.(errors, at, source);
    if (field === "local" && objectAt(spec, "nodeAffinity") === undefined) {
      errors.push(required(`${path}.nodeAffinity`, "Local volume requires node affinity"));
    }
  });
}

/** A persistent volume is cluster-scoped, so its Secret references may need a namespace. */
const secretRef =
  (...fields: readonly string[]): SourceCheck =>
  (errors, path, source) => {
    const ref = objectAt(source, "secretRef");
    if (ref !== undefined) requireTexts(errors, `${path}.secretRef`, ref, fields);
  };

const ownSources: Readonly<Record<string, SourceCheck>> = {
  iscsi: (errors, path, source) => {
    checkIscsi(errors, path, source, "must be valid format");
    secretRef("name")(errors, path, source);
  },
  cinder: secretRef("name", "namespace"),
  storageos: (errors, path, source) => {
    checkStorageOs(errors, path, source);
    secretRef("name", "namespace")(errors, path, source);
  },
  azureFile: (errors, path, source) => {
    if (ownField(source, "secretNamespace") === "") errors.push(required(`${path}.secretNamespace`));
  },
  local: (errors, path, source) => {
    const folder = textAt(source, "path");
    if (folder === "") errors.push(required(`${path}.path`));
    else checkNoBacksteps(errors, `${path}.path`, folder);
  },
  csi: (errors, path, source) => {
    checkDriverName(errors, `${path}.driver`, textAt(source, "driver"));
    requireTexts(errors, path, source, ["volumeHandle"]);
    for (const use of ["controllerPublish", "controllerExpand", "nodePublish", "nodeExpand"]) {
      const ref = objectAt(source, `${use}SecretRef`);
      if (ref === undefined) continue;
      const field = `${path}.${use}SecretRef`;
      checkRequiredText(errors, `${field}.name`, textAt(ref, "name"), dns1123Subdomain);
      checkRequiredText(errors, `${field}.namespace`, textAt(ref, "namespace"), dns1123Label);
    }
  },
};
