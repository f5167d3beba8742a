// The `Status` documents of failed requests. Clients depend on their messages, reasons and codes.
import type { StatusCause, StatusDetails } from "../generated/types.generated.ts";
import type { JsonObject } from "../json.ts";
import { fieldErrorBody, type FieldError } from "./field-error.ts";
import { shortened } from "./shortened.ts";

/** The most causes in one Status. */
export const causesMax = 100;
/** The most characters in one cause, and in all causes before the rest are omitted. */
const causeLengthMax = 32 * 1024;
const causesLengthMax = 64 * 1024;
/** The most characters in a Status's message, which may quote any part of the request. */
const messageLengthMax = 128 * 1024;
const nameLengthMax = 1024;

/** The part of `ResourceInfo` that error messages need. */
export interface ResourceName {
  readonly group: string;
  readonly resource: string;
}

export interface KindName {
  readonly group: string;
  readonly kind: string;
}

/** A `meta/v1` Status for a failure. `code` is the HTTP status of the response. */
export interface FailureStatus {
  readonly kind: "Status";
  readonly apiVersion: "v1";
  readonly metadata: JsonObject;
  readonly status: "Failure";
  readonly message: string;
  readonly reason?: string;
  readonly details?: StatusDetails;
  readonly code: number;
}

/** Thrown when a request cannot be served. The HTTP layer responds with `status`. */
export class StatusError extends Error {
  override readonly name = "StatusError";
  readonly status: FailureStatus;
  constructor(status: FailureStatus, options?: ErrorOptions) {
    super(status.message, options);
    this.status = status;
  }
}

export function failure(
  code: number,
  reason: string | undefined,
  message: string,
  details?: StatusDetails,
): FailureStatus {
  return {
    kind: "Status",
    apiVersion: "v1",
    metadata: {},
    status: "Failure",
    message: shortened(message, messageLengthMax),
    ...(reason === undefined ? {} : { reason }),
    ...(details === undefined ? {} : { details }),
    code,
  };
}

/** `deployments.apps`, or just `pods` in the core group. */
export function qualifiedResource({ group, resource }: ResourceName): string {
  return group === "" ? resource : `${resource}.${group}`;
}

function qualifiedKind({ group, kind }: KindName): string {
  return group === "" ? kind : `${kind}.${group}`;
}

function detailsOf(name: string, group: string, kind: string): StatusDetails {
  return {
    ...(name === "" ? {} : { name: shortened(name, nameLengthMax) }),
    ...(group === "" ? {} : { group: shortened(group, nameLengthMax) }),
    ...(kind === "" ? {} : { kind: shortened(kind, nameLengthMax) }),
  };
}

export function notFound(resource: ResourceName, name: string): FailureStatus {
  const details = detailsOf(name, resource.group, resource.resource);
  return failure(404, "NotFound", `${qualifiedResource(resource)} "${name}" not found`, details);
}

/** No such path or resource. */
export function pathNotFound(): FailureStatus {
  return failure(404, "NotFound", "the server could not find the requested resource", {});
}

export function alreadyExists(resource: ResourceName, name: string): FailureStatus {
  const details = detailsOf(name, resource.group, resource.resource);
  return failure(409, "AlreadyExists", `${qualifiedResource(resource)} "${name}" already exists`, details);
}

/** Every name that was generated for the object is taken. */
export function noUniqueName(resource: ResourceName, name: string): FailureStatus {
  const taken = alreadyExists(resource, name);
  const message = `${taken.message}, the server was not able to generate a unique name for the object`;
  return failure(409, "AlreadyExists", message, { ...taken.details, retryAfterSeconds: 1 });
}

const modifiedText = "the object has been modified; please apply your changes to the latest version and try again";

export function conflict(resource: ResourceName, name: string, why: string = modifiedText): FailureStatus {
  const details = detailsOf(name, resource.group, resource.resource);
  return failure(
    409,
    "Conflict",
    `Operation cannot be fulfilled on ${qualifiedResource(resource)} "${name}": ${why}`,
    details,
  );
}

/**
 * A precondition of a delete or update has failed. Kubernetes names the kind here, not the resource: `Operation cannot
 * be fulfilled on ConfigMap "pre": the UID in the precondition (a) does not match …`.
 */
export function preconditionConflict(
  kind: KindName,
  name: string,
  field: "UID" | "ResourceVersion",
  { wanted, found }: { readonly wanted: string; readonly found: string },
): FailureStatus {
  const what = field === "UID" ? "deleted and then recreated" : "modified";
  const why = `the ${field} in the precondition (${wanted}) does not match the ${field} in record (${found}). The object might have been ${what}`;
  return conflict({ group: kind.group, resource: kind.kind }, name, why);
}

/** 422 with the first `causesMax` errors. The message shows a repeated text once; the causes keep it. */
export function invalidObject(served: KindName, name: string, errors: readonly FieldError[]): FailureStatus {
  // Events of both groups are reported as core events.
  const kind = served.group === "events.k8s.io" ? { group: "", kind: served.kind } : served;
  const causes = boundedCauses(errors, (error) => ({
    reason: error.type,
    message: fieldErrorBody(error),
    field: error.field,
  }));
  const texts = [...new Set(causes.map(({ field, message }) => `${field}: ${message}`))];
  if (causes.length < errors.length) texts.push(`and more: fix these ${causes.length} errors to see the others`);
  const shown = texts.length === 1 ? texts[0] : `[${texts.join(", ")}]`;
  const subject = `${qualifiedKind(kind)} ${JSON.stringify(shortened(name, nameLengthMax))}`;
  return failure(422, "Invalid", `${subject} is invalid: ${shown}`, {
    ...detailsOf(name, kind.group, kind.kind),
    ...(causes.length === 0 ? {} : { causes }),
  });
}

type FieldCause = Required<Pick<StatusCause, "reason" | "message" | "field">>;

/** Builds only as many causes as a Status shows, so that the other problems are never rendered. */
export function boundedCauses<T>(problems: readonly T[], causeOf: (problem: T) => FieldCause): readonly FieldCause[] {
  const causes: FieldCause[] = [];
  let length = 0;
  for (const problem of problems) {
    if (causes.length === causesMax || length > causesLengthMax) break;
    const { reason, message, field } = causeOf(problem);
    length += message.length + field.length;
    causes.push({ reason, message: shortened(message, causeLengthMax), field: shortened(field, causeLengthMax) });
  }
  return causes;
}

/** 422 without a field, for a patch that cannot be applied. */
export function unprocessable(): FailureStatus {
  return failure(422, "Invalid", "the server rejected our request due to an error in our request", {});
}

export function badRequest(message: string): FailureStatus {
  return failure(400, "BadRequest", message);
}

export function unauthorized(): FailureStatus {
  return failure(401, "Unauthorized", "Unauthorized");
}

/** @param why the message after `… is forbidden: ` */
export function forbiddenRequest(resource: ResourceName, name: string, why: string): FailureStatus {
  const subject = qualifiedResource(resource);
  const message = name === "" ? `${subject} is forbidden: ${why}` : `${subject} "${name}" is forbidden: ${why}`;
  return failure(403, "Forbidden", message, detailsOf(name, resource.group, resource.resource));
}

export function methodNotAllowed(): FailureStatus {
  return failure(405, "MethodNotAllowed", "the server does not allow this method on the requested resource", {});
}

/** The resource does not support the action: `delete is not supported on resources of kind "pods"`. */
export function methodNotSupported(resource: ResourceName, action: string): FailureStatus {
  const details = detailsOf("", resource.group, resource.resource);
  const message = `${action} is not supported on resources of kind "${qualifiedResource(resource)}"`;
  return failure(405, "MethodNotAllowed", message, details);
}

export function unsupportedMediaType(mediaTypes: readonly string[]): FailureStatus {
  const message = `the body of the request was in an unknown format - accepted media types include: ${mediaTypes.join(", ")}`;
  return failure(415, "UnsupportedMediaType", message);
}

/** The content type of a PATCH is not a patch type. */
export function unsupportedPatchType(): FailureStatus {
  return failure(415, "UnsupportedMediaType", "415: Unsupported Media Type", {});
}

export function requestEntityTooLarge(message: string): FailureStatus {
  return failure(413, "RequestEntityTooLarge", `Request entity is too large: ${message}`);
}

/** 410: the requested resourceVersion is too old. */
export function expired(message: string): FailureStatus {
  return failure(410, "Expired", message);
}

export function timeout(message: string, retryAfterSeconds = 0): FailureStatus {
  return failure(504, "Timeout", `Timeout: ${message}`, retryAfterSeconds > 0 ? { retryAfterSeconds } : {});
}

/** 504 for a resourceVersion in the future; the cause lets clients tell it from other time-outs. */
export function tooLargeResourceVersion(wanted: string, current: string): FailureStatus {
  return failure(504, "Timeout", `Timeout: Too large resource version: ${wanted}, current: ${current}`, {
    causes: [{ reason: "ResourceVersionTooLarge", message: "Too large resource version" }],
    retryAfterSeconds: 1,
  });
}

export function tooManyRequests(message: string, retryAfterSeconds = 1): FailureStatus {
  return failure(429, "TooManyRequests", message, { retryAfterSeconds });
}

/** An eviction that a disruption budget does not allow now. */
export function disruptionBudgetExceeded(causes: readonly StatusCause[]): FailureStatus {
  const message = "Cannot evict pod as it would violate the pod's disruption budget.";
  return failure(429, "TooManyRequests", message, { causes });
}

export function internalError(message: string): FailureStatus {
  return failure(500, "InternalError", `Internal error occurred: ${message}`, {
    causes: [{ message: shortened(message, causeLengthMax) }],
  });
}

/** 500 without a reason, which Kubernetes returns for unclassified errors even if the client is at fault. */
export function unexplained(message: string): FailureStatus {
  return failure(500, undefined, message);
}

export function serviceUnavailable(message: string): FailureStatus {
  return failure(503, "ServiceUnavailable", message);
}
