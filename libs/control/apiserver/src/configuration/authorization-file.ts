// Reads an AuthorizationConfiguration: the order of the Node authorizer, RBAC and webhooks.
import * as z from "zod/mini";
import { dns1123Subdomain } from "@triarch/apimachinery";
import { type CelType, listOf as celList, mapOf, simple, structType } from "@triarch/cel";
import { ConfigFileError, readYamlFile, validate } from "@triarch/config-file";
import type { Platform } from "@triarch/platform";
import type { AuthorizationWebhook, AuthorizerStep } from "../identity/authorizer-chain.ts";
import { readWebhookKubeconfig } from "../identity/webhook-kubeconfig.ts";
import { compileExpression } from "./expressions.ts";
import { configApiVersion, durationMs, listOf, nonEmptyString, parsed, unique } from "./schema-parts.ts";

const timeoutMsMax = 30_000;
const conditionsMax = 64;

const string = simple("string");

function struct(
  name: string,
  stringFields: readonly string[],
  others: Readonly<Record<string, CelType>> = {},
): CelType {
  const fields = new Map([...stringFields.map((field) => [field, string] as const), ...Object.entries(others)]);
  return structType(`kubernetes.${name}`, (field) => fields.get(field));
}

const requirement = struct("SelectorRequirement", ["key", "operator"], { values: celList(string) });
const selector = struct("SelectorAttributes", ["rawSelector"], { requirements: celList(requirement) });
const requestType = struct("SubjectAccessReviewSpec", ["user", "uid"], {
  groups: celList(string),
  extra: mapOf(string, celList(string)),
  nonResourceAttributes: struct("NonResourceAttributes", ["path", "verb"]),
  resourceAttributes: struct(
    "ResourceAttributes",
    ["namespace", "verb", "group", "version", "resource", "subresource", "name"],
    { fieldSelector: selector, labelSelector: selector },
  ),
});

const condition = parsed(z.strictObject({ expression: nonEmptyString }), ({ expression }, reject) => {
  const evaluate = compileExpression(expression, { name: "request", type: requestType }, ["bool"]);
  return typeof evaluate === "string" ? reject(evaluate, "expression") : evaluate;
});

const webhook = z
  .strictObject({
    timeout: durationMs.check(z.refine((ms) => ms > 0 && ms <= timeoutMsMax, "must be above 0s and at most 30s")),
    authorizedTTL: z._default(durationMs, 0),
    unauthorizedTTL: z._default(durationMs, 0),
    cacheAuthorizedRequests: z._default(z.boolean(), true),
    cacheUnauthorizedRequests: z._default(z.boolean(), true),
    subjectAccessReviewVersion: z.enum(["v1", "v1beta1"]),
    matchConditionSubjectAccessReviewVersion: z.optional(z.literal("v1")),
    failurePolicy: z.enum(["NoOpinion", "Deny"]),
    connectionInfo: z.strictObject({
      type: z.literal("KubeConfigFile"),
      kubeConfigFile: z.string().check(z.startsWith("/", "must be an absolute path")),
    }),
    matchConditions: listOf(condition).check(z.maxLength(conditionsMax, `must have at most ${conditionsMax} items`)),
  })
  .check(
    z.refine((given) => given.matchConditions.length === 0 || given.matchConditionSubjectAccessReviewVersion === "v1", {
      path: ["matchConditionSubjectAccessReviewVersion"],
      error: "is required with matchConditions; set it to v1",
    }),
  );

const authorizer = z
  .strictObject({
    type: z.enum(["Node", "RBAC", "Webhook"]),
    name: z.string().check(z.refine((name) => dns1123Subdomain(name).length === 0, "must be a lower-case DNS name")),
    webhook: z.optional(webhook),
  })
  .check(
    z.refine((given) => (given.type === "Webhook") === (given.webhook !== undefined), {
      path: ["webhook"],
      error: "must be set for the type Webhook, and only for it",
    }),
  );

export const authorizationFile = z.strictObject({
  apiVersion: configApiVersion,
  kind: z.literal("AuthorizationConfiguration"),
  authorizers: z.array(authorizer).check(
    unique(({ name }) => name, "name"),
    unique(({ type }) => (type === "Webhook" ? "" : type), "type"),
    z.refine(
      (all) => ["Node", "RBAC"].every((wanted) => all.some(({ type }) => type === wanted)),
      "must include the types Node and RBAC, which the cluster's components need",
    ),
  ),
});

/** @param beforeRead called before each referenced file is read. @throws ConfigFileError */
export async function readAuthorizationFile(
  platform: Platform,
  file: string,
  beforeRead: (path: string) => void,
): Promise<readonly AuthorizerStep[]> {
  const { authorizers } = validate(authorizationFile, await readYamlFile(file, { platform }), file);
  const steps: AuthorizerStep[] = [];
  for (const [index, { type, name, webhook: given }] of authorizers.entries()) {
    if (type === "RBAC") steps.push("RBAC");
    // Nodes never reach a webhook, so the position of their authorizer has no effect.
    if (given === undefined) continue;
    const access = await readWebhookKubeconfig(platform, given.connectionInfo.kubeConfigFile, beforeRead).catch(
      (error: Error) => {
        const field = `authorizers[${index}].webhook.connectionInfo.kubeConfigFile`;
        throw new ConfigFileError(file, { code: "invalid", problems: [`${field}: ${error.message}`] });
      },
    );
    steps.push({ name, access, ...behaviourOf(given) });
  }
  return steps;
}

/** As in Kubernetes, a time to live of zero selects the default. */
function behaviourOf(given: z.output<typeof webhook>): Omit<AuthorizationWebhook, "name" | "access"> {
  return {
    version: given.subjectAccessReviewVersion,
    timeoutMs: given.timeout,
    authorizedTtlMs: given.cacheAuthorizedRequests ? given.authorizedTTL || 300_000 : 0,
    unauthorizedTtlMs: given.cacheUnauthorizedRequests ? given.unauthorizedTTL || 30_000 : 0,
    failurePolicy: given.failurePolicy,
    conditions: given.matchConditions,
  };
}
