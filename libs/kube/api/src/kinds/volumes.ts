// The strategies of PersistentVolume and PersistentVolumeClaim. A volume's source is immutable, and a claim may grow.
import {
  awaitsAcceptedDirectory,
  carryField,
  childOf,
  compareQuantities,
  type FieldError,
  fileRestoreOf,
  forbidden,
  holdingOf,
  invalid,
  isLocalPathVolume,
  type JsonObject,
  type MutableObject,
  notSupported,
  objectAt,
  ownField,
  parseQuantity,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type PersistentVolumeClaimSpec,
  qualifiedName,
  required,
  semanticEqual,
  storageClassAnnotation,
  textAt,
  timeText,
  typed,
} from "@triarch/apimachinery";
import { copyWithEmptied } from "../structure/emptied.ts";
import { type Errors, immutable } from "../validation/basics.ts";
import { goStruct } from "../validation/changes.ts";
import { fieldSchema } from "../schema/type-table.ts";
import { checkPersistentVolumeSpec, persistentVolumeSources } from "../validation/persistent-volumes.ts";
import { checkBasicAmount, isNativeResource } from "../validation/resources.ts";
import { checkClaimSpec } from "../validation/storage.ts";
import { structDiff } from "../validation/struct-diff.ts";
import { claimWarnings, renamedNodeLabels, volumeWarnings } from "../validation/storage-warnings.ts";
import { defineStrategy } from "./generic.ts";
import type { KindStrategy } from "../schema/strategy.ts";
import { validateMountOptions } from "../validation/mount-options.ts";

const resizeStates = [
  "ControllerResizeInProgress",
  "ControllerResizeInfeasible",
  "NodeResizeInProgress",
  "NodeResizeInfeasible",
  "NodeResizePending",
];

const specOf = (object: JsonObject): JsonObject => objectAt(object, "spec") ?? {};

export const persistentVolumes: KindStrategy = defineStrategy({
  warnings: volumeWarnings,
  namespaced: false,
  initialStatus: { phase: "Pending" },
  finalizers: ["kubernetes.io/pv-protection"],
  metaPasses: ["object"],
  prepareCreate: (object, { nowMs }) => {
    childOf(object, "status")["lastPhaseTransitionTime"] = timeText(nowMs);
  },
  prepareStatusUpdate: (next, old, { nowMs }) => keepTransitionTime(next, old, nowMs),
  validate: (object, old) => [...validateVolume(object), ...validateMountOptions(object, old)],
  validateChange: (next, old) => {
    const [spec, before] = [specOf(next), specOf(old)];
    const errors: Errors = [];
    const source = withoutNewSecret(spec, before);
    const mayMove = isLocalPathMove(typed<PersistentVolume>(next), typed<PersistentVolume>(old));
    if (!mayMove && !semanticEqual(sourceOf(source), sourceOf(before))) {
      const typeName = "io.k8s.api.core.v1.PersistentVolumeSpec";
      const sources = [...fieldSchema(typeName).values()].filter(({ inlinedGoStruct }) => inlinedGoStruct !== "");
      const shown = structDiff(
        typeName,
        before,
        source,
        sources.map(({ name }) => name),
      );
      const text = `spec.persistentvolumesource is immutable after creation\n${shown}`;
      errors.push(forbidden("spec.persistentvolumesource", text));
    }
    const mode = ownField(spec, "volumeMode");
    if (mode !== ownField(before, "volumeMode")) errors.push(immutable("volumeMode", mode));
    const affinity = objectAt(before, "nodeAffinity");
    if (!mayMove && affinity !== undefined && !sameAffinity(objectAt(spec, "nodeAffinity"), affinity)) {
      const text = "field is immutable, except for updating from beta label to GA";
      const now = objectAt(spec, "nodeAffinity");
      const shown = now === undefined ? undefined : goStruct("io.k8s.api.core.v1.VolumeNodeAffinity", now);
      errors.push(invalid("nodeAffinity", shown, text));
    }
    const [name, oldName] = [
      ownField(spec, "volumeAttributesClassName"),
      ownField(before, "volumeAttributesClassName"),
    ];
    if (oldName !== undefined && name === undefined) {
      errors.push(forbidden("spec.volumeAttributesClassName", "update from non-nil value to nil is forbidden"));
    }
    return errors;
  },
});

/** Sets `lastPhaseTransitionTime` to now when the phase changes, unless the writer set a new time. */
function keepTransitionTime(next: MutableObject, old: JsonObject, nowMs: number): void {
  const [status, before] = [childOf(next, "status"), objectAt(old, "status") ?? {}];
  const key = "lastPhaseTransitionTime";
  const given = ownField(status, key);
  const changed = textAt(status, "phase") !== textAt(before, "phase");
  const isExplicit = given !== undefined && given !== ownField(before, key);
  if (changed && !isExplicit) status[key] = timeText(nowMs);
  else if (!changed && given === undefined) carryField(status, before, key);
}

function validateVolume(object: JsonObject): readonly FieldError[] {
  const errors: Errors = [];
  checkPersistentVolumeSpec(errors, "spec", specOf(object), textAt(objectAt(object, "metadata"), "name"));
  return errors;
}

function sourceOf(spec: JsonObject): JsonObject {
  return Object.fromEntries(persistentVolumeSources.map((field) => [field, ownField(spec, field)]));
}

/** An update may add `controllerExpandSecretRef`, so a new one is left out of the comparison. */
function withoutNewSecret(spec: JsonObject, before: JsonObject): JsonObject {
  const [csi, oldCsi] = [objectAt(spec, "csi"), objectAt(before, "csi")];
  if (csi === undefined || oldCsi === undefined || objectAt(oldCsi, "controllerExpandSecretRef") !== undefined) {
    return spec;
  }
  const copy = copyWithEmptied(spec);
  delete childOf(copy, "csi")["controllerExpandSecretRef"];
  return copy;
}

function sameAffinity(next: JsonObject | undefined, old: JsonObject): boolean {
  if (semanticEqual(next, old)) return true;
  const renamed = (key: string, value: unknown): unknown =>
    key === "key" && typeof value === "string" ? (renamedNodeLabels[value]?.[0] ?? value) : value;
  const withNewNames = JSON.parse(JSON.stringify(old, renamed)) as JsonObject;
  return semanticEqual(next, withNewNames);
}

export const persistentVolumeClaims: KindStrategy = defineStrategy({
  warnings: claimWarnings,
  namespaced: true,
  initialStatus: { phase: "Pending" },
  finalizers: ["kubernetes.io/pvc-protection"],
  type: "core.v1.PersistentVolumeClaim",
  prepareCreate: (object) => {
    const spec = childOf(object, "spec");
    dropUnservedSource(spec, {});
    matchSources(spec);
  },
  prepareUpdate: (next, old) => {
    const spec = childOf(next, "spec");
    dropUnservedSource(spec, specOf(old));
    matchSources(spec);
  },
  validate: (object, old) => {
    const errors: Errors = [];
    const { dataSource, dataSourceRef } = typed<Partial<PersistentVolumeClaimSpec>>(specOf(old ?? {}));
    const anyGroup = dataSource?.apiGroup !== undefined || dataSourceRef?.apiGroup !== undefined;
    checkClaimSpec(errors, "spec", typed<Partial<PersistentVolumeClaimSpec>>(specOf(object)), anyGroup);
    return errors;
  },
  validateChange: validateClaimChange,
  validateStatus: validateClaimStatus,
});

/**
 * Silently drops unsupported data sources: a `dataSourceRef` to another namespace, and a `dataSource` that is neither a
 * claim nor a snapshot. A claim that already has a source keeps it.
 */
function dropUnservedSource(spec: MutableObject, before: JsonObject): void {
  const old = objectAt(before, "dataSourceRef");
  if (textAt(objectAt(spec, "dataSourceRef"), "namespace") !== "" && old === undefined) delete spec["dataSourceRef"];
  if (old !== undefined || objectAt(before, "dataSource") !== undefined) return;
  const source = objectAt(spec, "dataSource");
  if (source === undefined || objectAt(spec, "dataSourceRef") !== undefined) return;
  const name = `${textAt(source, "apiGroup")}/${textAt(source, "kind")}`;
  if (!["/PersistentVolumeClaim", "snapshot.storage.k8s.io/VolumeSnapshot"].includes(name)) delete spec["dataSource"];
}

/** Keeps `dataSource` and `dataSourceRef` in sync if the client sets only one. */
function matchSources(spec: MutableObject): void {
  const [source, ref] = [objectAt(spec, "dataSource"), objectAt(spec, "dataSourceRef")];
  if (source !== undefined && ref === undefined) carryField(spec, { dataSourceRef: source }, "dataSourceRef");
  else if (ref !== undefined && source === undefined && textAt(ref, "namespace") === "") {
    const { namespace: _, ...local } = ref;
    carryField(spec, { dataSource: local }, "dataSource");
  }
}

function validateClaimChange(next: JsonObject, old: JsonObject): readonly FieldError[] {
  const [spec, before] = [specOf(next), specOf(old)];
  const errors: Errors = [];
  const [annotation, oldAnnotation] = [oldClassOf(next), oldClassOf(old)];
  const moved = spec["storageClassName"] === oldAnnotation && ownField(before, "storageClassName") === undefined;
  const upgraded = oldAnnotation !== "" && moved && (annotation === "" || annotation === oldAnnotation);
  if (!upgraded && annotation !== oldAnnotation) {
    errors.push(immutable(`metadata.annotations.${storageClassAnnotation}`, annotation));
  }
  const rest = withChangeableFields(next, old);
  const kept = textAt(before, "volumeName") === "" ? withField(before, "volumeName", spec) : before;
  if (!semanticEqual(rest, kept)) {
    const text =
      "spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims";
    const shown = structDiff("io.k8s.api.core.v1.PersistentVolumeClaimSpec", kept, rest);
    errors.push(forbidden("spec", `${text}\n${shown}`));
  }
  const [size, oldSize] = [requested(next), requested(old)];
  if (compareQuantities(size, oldSize) < 0) {
    const capacity = typed<PersistentVolumeClaim>(old).status?.capacity?.["storage"];
    if (compareQuantities(size, parseQuantity(capacity ?? "0")) <= 0) {
      errors.push(forbidden("spec.resources.requests.storage", "field can not be less than status.capacity"));
    }
  }
  const mode = ownField(spec, "volumeMode");
  if (mode !== ownField(before, "volumeMode")) errors.push(immutable("volumeMode", mode));
  const name = ownField(spec, "volumeAttributesClassName");
  const applied = ownField(objectAt(old, "status") ?? {}, "currentVolumeAttributesClassName") !== undefined;
  if (applied && name !== ownField(before, "volumeAttributesClassName") && (name ?? "") === "") {
    const text = `update to ${name === undefined ? "nil" : "empty string"} is forbidden when`;
    const detail = `${text} status.currentVolumeAttributesClassName is not nil`;
    errors.push(forbidden("spec.volumeAttributesClassName", detail));
  }
  return errors;
}

/** Returns a copy of `object` with `field` taken from `source`. */
function withField(object: JsonObject, field: string, source: JsonObject): JsonObject {
  const copy = copyWithEmptied(object);
  carryField(copy, source, field);
  return copy;
}

/** Returns the new spec with all mutable fields except `volumeName` reset. Any remaining difference is forbidden. */
function withChangeableFields(next: JsonObject, old: JsonObject): JsonObject {
  const [copy, before] = [copyWithEmptied(specOf(next)), specOf(old)];
  // A claim that was created without a class may get one.
  const annotation = oldClassOf(old);
  const named = ownField(copy, "storageClassName");
  if (ownField(before, "storageClassName") === undefined && (annotation === "" || named === annotation)) {
    carryField(copy, before, "storageClassName");
  }
  if (textAt(objectAt(next, "status"), "phase") !== "Bound") return copy;
  const requests = objectAt(objectAt(copy, "resources") ?? {}, "requests");
  if (requests !== undefined) {
    carryField(requests as MutableObject, objectAt(objectAt(before, "resources") ?? {}, "requests") ?? {}, "storage");
  }
  carryField(copy, before, "volumeAttributesClassName");
  return copy;
}

function oldClassOf(object: JsonObject): string {
  return textAt(objectAt(objectAt(object, "metadata") ?? {}, "annotations"), storageClassAnnotation);
}

function requested(object: JsonObject): ReturnType<typeof parseQuantity> {
  return parseQuantity(typed<PersistentVolumeClaim>(object).spec?.resources?.requests?.["storage"] ?? "0");
}

function validateClaimStatus(next: JsonObject): readonly FieldError[] {
  const { spec, status = {} } = typed<PersistentVolumeClaim>(next);
  const errors: Errors = [];
  if ((spec?.accessModes ?? []).length === 0) errors.push(required("Spec.accessModes"));
  for (const [name, value] of Object.entries(status.capacity ?? {})) {
    checkBasicAmount(errors, `status.capacity[${name}]`, value);
  }
  for (const [name, state] of Object.entries(status.allocatedResourceStatuses ?? {})) {
    checkClaimResource(errors, "status.allocatedResourceStatuses", name);
    if (!resizeStates.includes(state)) {
      errors.push(notSupported("status.allocatedResourceStatuses", name, resizeStates));
    }
  }
  for (const [name, value] of Object.entries(status.allocatedResources ?? {})) {
    const known = checkClaimResource(errors, "status.allocatedResources", name);
    if (known) checkBasicAmount(errors, `status.allocatedResources[${name}]`, value);
  }
  return errors;
}

/** `storage` is the only native resource that a claim may have. */
function checkClaimResource(errors: Errors, path: string, name: string): boolean {
  const texts = qualifiedName(name);
  for (const text of texts) errors.push(invalid(path, name, text));
  if (texts.length > 0) return false;
  if (name === "storage" || !isNativeResource(name)) return true;
  errors.push(notSupported(path, name, ["storage"]));
  return false;
}

/** Unlike in Kubernetes, a local-path volume may get another node and path: by a handover, or while it waits for a directory. */
function isLocalPathMove(next: PersistentVolume, old: PersistentVolume): boolean {
  const isSameKind = (["local", "hostPath"] as const).some((kind) => next.spec?.[kind] && old.spec?.[kind]);
  const isWaiting = awaitsAcceptedDirectory(next) || typeof fileRestoreOf(next) === "object";
  const isHandedOver = (holdingOf(next)?.generation ?? 0) > (holdingOf(old)?.generation ?? 0);
  return isSameKind && isLocalPathVolume(old) && (isWaiting || isHandedOver);
}
