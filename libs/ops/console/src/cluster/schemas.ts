// The values that the page may send.
import * as z from "zod";

const textLengthMax = 253;

export const text = z.string().max(textLengthMax);
/** Of a namespace, a node, a pod and the like. It cannot be taken for a flag or a path. */
export const name = text.regex(/^[a-z0-9][a-z0-9.-]*$/, "use lower-case letters, digits, dots and hyphens");
export const optionalName = z.union([z.literal(""), name], "use lower-case letters, digits, dots and hyphens");
export const selection = { search: text, page: z.int().min(0) };
export const none = z.strictObject({});

export const fixedPoint = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("time"), instant: z.iso.datetime({ precision: 3 }) }),
  z.object({ kind: z.literal("revision"), revision: z.int().min(0) }),
]);
export const point = z.discriminatedUnion("kind", [
  ...fixedPoint.options,
  z.object({ kind: z.literal("latest") }),
  z.object({ kind: z.literal("typed"), text, zone: text }),
]);
