// Checks the `kind` and `apiVersion` of a custom resource. Custom resources have no Go type, so Kubernetes requires the
// kind to be present, and reports a wrong one like any other invalid field.
import {
  badRequest,
  type FieldError,
  invalid,
  invalidObject,
  type JsonObject,
  objectAt,
  StatusError,
  textAt,
} from "@triarch/apimachinery";

interface Served {
  readonly apiVersion: string;
  readonly kind: string;
}

/**
 * @param body the raw body, for the error message
 * @param summary the start of the body
 * @throws StatusError 400 | 422
 */
export function checkCustomKind(document: JsonObject, served: Served, body: string, summary: string): void {
  const [apiVersion, kind] = [textAt(document, "apiVersion"), textAt(document, "kind")];
  if (kind === "") {
    const what = `the object provided is unrecognized (must be of type ${served.kind})`;
    throw new StatusError(badRequest(`${what}: ${missingKindText(body)} (${summary})`));
  }
  if (apiVersion !== served.apiVersion) {
    const text = `the API version in the data (${apiVersion}) does not match the expected API version (${served.apiVersion})`;
    throw new StatusError(badRequest(text));
  }
  checkCustomType(document, served);
}

export function missingKindText(body: string): string {
  return `Object 'Kind' is missing in '${body}'`;
}

/** @throws StatusError 422, naming the kind that the document declares */
export function checkCustomType(document: JsonObject, served: Served): void {
  const [apiVersion, kind] = [textAt(document, "apiVersion"), textAt(document, "kind")];
  const errors: FieldError[] = [];
  if (kind !== served.kind) errors.push(invalid("kind", kind, `must be ${served.kind}`));
  if (apiVersion !== served.apiVersion) errors.push(invalid("apiVersion", apiVersion, `must be ${served.apiVersion}`));
  if (errors.length === 0) return;
  const group = apiVersion.includes("/") ? apiVersion.slice(0, apiVersion.indexOf("/")) : "";
  throw new StatusError(invalidObject({ group, kind }, textAt(objectAt(document, "metadata"), "name"), errors));
}
