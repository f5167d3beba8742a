// Validates the legacy annotation for the mount options of a PersistentVolume.
import { type FieldError, forbidden, type JsonObject, objectAt } from "@triarch/apimachinery";
import { persistentVolumeSources } from "./persistent-volumes.ts";

const mountOptionsAnnotation = "volume.beta.kubernetes.io/mount-options";
const sourcesWithoutOptions = [
  "hostPath",
  "flocker",
  "fc",
  "flexVolume",
  "portworxVolume",
  "scaleIO",
  "local",
  "storageos",
  "csi",
];

/** A volume that an earlier release stored with the annotation may keep it. */
export function validateMountOptions(volume: JsonObject, old: JsonObject = {}): readonly FieldError[] {
  const isAnnotated = (object: JsonObject): boolean =>
    Object.hasOwn(objectAt(objectAt(object, "metadata") ?? {}, "annotations") ?? {}, mountOptionsAnnotation);
  if (!isAnnotated(volume) || isAnnotated(old)) return [];
  const sources = persistentVolumeSources.filter((source) => Object.hasOwn(objectAt(volume, "spec") ?? {}, source));
  if (sources.some((source) => !sourcesWithoutOptions.includes(source))) return [];
  return [
    forbidden(`metadata.annotations.${mountOptionsAnnotation}`, "may not specify mount options for this volume type"),
  ];
}
