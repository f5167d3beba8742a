// Validates the metadata of a template for claims, of which only the labels and annotations may be set.
import { forbidden, type JsonObject, validateAnnotations, validateLabels } from "@triarch/apimachinery";
import { fieldSchema } from "../schema/type-table.ts";
import { fieldOrEmptied } from "../structure/emptied.ts";
import type { Errors } from "./basics.ts";

export function checkTemplateMetadata(errors: Errors, path: string, metadata: JsonObject): void {
  errors.push(...validateAnnotations(metadata["annotations"], `${path}.annotations`));
  errors.push(...validateLabels(metadata["labels"], `${path}.labels`));
  for (const name of fieldSchema("io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta").keys()) {
    if (name === "annotations" || name === "labels" || (fieldOrEmptied(metadata, name) ?? "") === "") continue;
    // Kubernetes derives the path from Go's field name.
    errors.push(forbidden(`${path}.${name === "uid" ? "uID" : name}`, "cannot be set"));
  }
}
