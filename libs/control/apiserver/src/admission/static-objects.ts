// Webhooks and policies from files. They precede those of the API, and also apply to the objects that configure admission.
import type { EncodedObject } from "@triarch/api-storage";

/** A stored or static object. Another version of it is another value. */
export type ConfiguredObject = Pick<EncodedObject, "name" | "object">;

/** The current objects of a resource of admissionregistration.k8s.io, sorted by name. */
export type StaticObjects = (resource: string) => readonly ConfiguredObject[];
