/** A placeholder in paths and bodies. It is replaced by the request's number, padded to the same length. */
export const numberMark = "########";

export interface RequestShape {
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  readonly path: string;
  readonly accept?: string;
  /** JSON. */
  readonly body?: string;
}
