// Annotations that storage had before it had fields, and marks of default classes.

/** The class of a volume or claim; it comes before the field `storageClassName`. */
export const storageClassAnnotation = "volume.beta.kubernetes.io/storage-class";

/** `"true"` on a StorageClass: claims that name none get it. */
export const defaultStorageAnnotations: readonly string[] = [
  "storageclass.kubernetes.io/is-default-class",
  "storageclass.beta.kubernetes.io/is-default-class",
];
