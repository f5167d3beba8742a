// What the schemas of the admission, authentication and authorization files share.
import * as z from "zod/mini";
import { parseDurationMs } from "@triarch/base";

/** Kubernetes has served each of these files under all three. */
export const configApiVersion = z.enum([
  "apiserver.config.k8s.io/v1",
  "apiserver.config.k8s.io/v1beta1",
  "apiserver.config.k8s.io/v1alpha1",
]);

export const nonEmptyString = z.string().check(z.minLength(1, "must not be empty"));

/** As in Go, an empty string is an absent one. */
export const optionalString = z._default(z.string(), "");

export function listOf<Item extends z.ZodMiniType>(item: Item) {
  return z._default(z.array(item), []);
}

/** A value that `parse` converts. A string that it returns through `reject` becomes the field's problem. */
export function parsed<Input extends z.ZodMiniType, Output>(
  input: Input,
  parse: (value: z.output<Input>, reject: (message: string, ...path: PropertyKey[]) => never) => Output,
) {
  return z.pipe(
    input,
    z.transform((value: z.output<Input>, context) =>
      parse(value, (message, ...path) => {
        context.issues.push({ code: "custom", message, path, input: value });
        return z.NEVER;
      }),
    ),
  );
}

export const durationMs = parsed(
  z.string(),
  (text, reject) => parseDurationMs(text) ?? reject("must be a duration such as 30s or 5m"),
);

/** Rejects a list in which two items have the same non-empty key. */
export function unique<Item>(keyOf: (item: Item) => string, ...path: readonly string[]) {
  return z.superRefine<readonly Item[]>((items, context) => {
    const keys = items.map(keyOf);
    const index = keys.findIndex((key, at) => key !== "" && keys.indexOf(key) < at);
    if (index >= 0) context.addIssue({ code: "custom", message: "is repeated; keep one", path: [index, ...path] });
  });
}
