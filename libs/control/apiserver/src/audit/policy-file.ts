// The schema of an audit policy. Only a server that has one loads this module, and zod with it.
import * as z from "zod/mini";
import { parseYaml, validate } from "@triarch/config-file";
import { UsageError } from "../usage-error.ts";

const level = z.enum(["None", "Metadata", "Request", "RequestResponse"]);
const stage = z.enum(["RequestReceived", "ResponseStarted", "ResponseComplete", "Panic"]);
export type Level = z.output<typeof level>;
export type Stage = z.output<typeof stage>;

/** Also accepts a single value as a one-element list. */
function listOf<Item extends z.ZodMiniType>(item: Item) {
  const toList = z.transform((value: unknown): unknown[] => [value].flat());
  return z._default(z.pipe(toList, z.array(item) as z.ZodMiniType<z.output<Item>[], unknown[]>), []);
}

const strings = listOf(z.string());
const urlPattern = z.string().check(z.regex(/^(\*|\/[^*]*\*?)$/, "must begin with / and may have * only at its end"));

const groupResources = z
  .strictObject({
    group: z.pipe(
      strings,
      z.transform((groups) => groups[0] ?? ""),
    ),
    resources: strings,
    resourceNames: strings,
  })
  .check(
    z.refine(({ resources, resourceNames }) => resources.length > 0 || resourceNames.length === 0, {
      path: ["resourceNames"],
      error: "needs at least one of resources",
    }),
  );

const rule = z
  .strictObject({
    level,
    users: strings,
    userGroups: strings,
    verbs: strings,
    resources: z._default(z.array(groupResources), []),
    namespaces: strings,
    nonResourceURLs: listOf(urlPattern),
    omitStages: listOf(stage),
    omitManagedFields: z.optional(z.boolean()),
  })
  .check(
    z.refine(
      ({ nonResourceURLs, resources, namespaces }) =>
        nonResourceURLs.length === 0 || resources.length + namespaces.length === 0,
      {
        path: ["nonResourceURLs"],
        error: "cannot be combined with resources or namespaces; write two rules",
      },
    ),
  );

const policy = z.strictObject({
  apiVersion: z.literal("audit.k8s.io/v1"),
  kind: z.literal("Policy"),
  metadata: z.optional(z.unknown()),
  omitStages: listOf(stage),
  omitManagedFields: z.optional(z.boolean()),
  rules: z.array(rule).check(z.minLength(1, "must have at least one rule")),
});

/** @throws UsageError that names the file and each offending field */
export function parsePolicyFile(text: string, file: string): z.output<typeof policy> {
  try {
    return validate(policy, parseYaml(text, file), file);
  } catch (error) {
    throw new UsageError((error as Error).message, { cause: error });
  }
}
