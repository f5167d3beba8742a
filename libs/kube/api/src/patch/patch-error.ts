import {
  badRequest,
  doubleText,
  type FailureStatus,
  invalid,
  invalidObject,
  isGoInteger,
  isNumeric,
  type JsonValue,
  requestEntityTooLarge,
  StatusError,
  unprocessable,
} from "@triarch/apimachinery";

/**
 * A patch is malformed (400), cannot be applied to the object (422), or is too large (413). Kubernetes returns 500 for
 * some malformed strategic patches. Because the client is at fault, this server returns 400 with the same message.
 */
export class PatchError extends StatusError {
  /** The reason for the failure, for logs. The response to an inapplicable patch gives no details. */
  readonly patchCause: string;
  /** A `test` operation has found another value. */
  readonly isFailedTest: boolean;
  constructor(status: FailureStatus, cause: string, isFailedTest = false) {
    super(status);
    this.patchCause = cause;
    this.isFailedTest = isFailedTest;
  }
}

export function malformedPatch(message: string): PatchError {
  return new PatchError(badRequest(message), message);
}

export function failedTest(path: string): PatchError {
  return new PatchError(unprocessable(), `testing value ${path} failed`, true);
}

export function inapplicablePatch(cause: string): PatchError {
  return new PatchError(unprocessable(), cause);
}

export function tooLargePatch(message: string): PatchError {
  return new PatchError(requestEntityTooLarge(message), message);
}

/**
 * The patch was applied, but the result cannot be decoded.
 *
 * @param shown the patch or its result, for the error message
 */
export function unreadablePatch(shown: string, problem: string): PatchError {
  return new PatchError(invalidObject({ group: "", kind: "" }, "", [invalid("patch", shown, problem)]), problem);
}

/** Returns the JSON type name that Go's decoder reports: `object`, `array`, `string`, `number`, `bool`. */
export function jsonTypeName(value: JsonValue): string {
  if (value === null) return "null";
  if (Array.isArray(value)) return "array";
  if (isNumeric(value)) return "number";
  return typeof value === "boolean" ? "bool" : typeof value;
}

/** A value as Go prints it with `%v`: `map[image:x name:a]`. */
export function goValueText(value: JsonValue | undefined): string {
  if (value === null || value === undefined) return "<nil>";
  if (typeof value === "number") return isGoInteger(value) ? String(value) : doubleText(value);
  if (typeof value !== "object") return String(value);
  if (Array.isArray(value)) return `[${value.map((item: JsonValue) => goValueText(item)).join(" ")}]`;
  const fields = Object.entries(value).sort(([left], [right]) => (left < right ? -1 : 1));
  return `map[${fields.map(([key, field]) => `${key}:${goValueText(field as JsonValue)}`).join(" ")}]`;
}
