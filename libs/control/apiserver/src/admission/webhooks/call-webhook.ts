// Matches a request against one webhook, calls the webhook, and applies its failure policy.
import {
  admissionReview,
  type AdmissionSubject,
  deniedStatus,
  matchedResource,
  meetsConditions,
  readAdmissionResponse,
  type ResourceInfo,
  type AdmissionReviewResult,
  ReviewError,
  reviewVersion,
} from "@triarch/api";
import { badRequest, forbiddenRequest, internalError, StatusError } from "@triarch/apimachinery";
import type { CheckSource } from "../../identity/pending-decisions.ts";
import type { AdmissionRequest } from "../admission.ts";
import type { SubjectNamespace } from "../subjects.ts";
import { type WebhookClient, WebhookCallError } from "../../tunnel/webhook-client.ts";
import type { Hook } from "./webhook-hooks.ts";

const defaultTimeoutSeconds = 10;

export interface WebhookParts {
  readonly client: Pick<WebhookClient, "post">;
  readonly authorizer: CheckSource;
  readonly newUid: () => string;
}

/** Returns the resource in the webhook's API version, or undefined if it does not match. @throws StatusError 403 */
export async function wantedResource(
  { authorizer }: WebhookParts,
  { criteria, conditions, webhook }: Hook,
  subject: AdmissionSubject,
  namespace: SubjectNamespace,
): Promise<ResourceInfo | undefined> {
  const resource = matchedResource(criteria, subject, namespace.labels);
  if (resource === undefined) return undefined;
  const isMet = await authorizer.withAuthorizer((checks) =>
    meetsConditions(conditions, {
      subject,
      resource,
      params: undefined,
      namespaceObject: undefined,
      mayDo: (user, question) => checks.allows(user, question),
      variables: [],
    }),
  );
  if (typeof isMet === "boolean") return isMet ? resource : undefined;
  if (webhook.failurePolicy === "Ignore") return undefined;
  throw new StatusError(forbiddenRequest(subject.resource, subject.name, isMet));
}

/**
 * @returns undefined if the call failed and the failure policy is `Ignore`
 * @throws StatusError from the webhook's denial; 400 if a dry run would have side effects; 500 if the call failed
 */
export async function callWebhook(
  parts: WebhookParts,
  { webhook }: Hook,
  on: {
    readonly request: AdmissionRequest;
    readonly subject: AdmissionSubject;
    readonly resource: ResourceInfo;
    readonly mayPatch: boolean;
  },
): Promise<AdmissionReviewResult | undefined> {
  const { name, sideEffects, failurePolicy } = webhook;
  const { request, subject } = on;
  if (subject.dryRun && sideEffects !== "None" && sideEffects !== "NoneOnDryRun") {
    throw new StatusError(badRequest(`admission webhook "${name}" does not support dry run`));
  }
  const reviewResponse = await sendReview(parts, webhook, on).catch((error: unknown) => {
    if (!(error instanceof WebhookCallError || error instanceof ReviewError)) throw error;
    if (failurePolicy === "Ignore") return undefined;
    const what = error instanceof ReviewError ? "received invalid webhook response" : "failed to call webhook";
    throw new StatusError(internalError(`failed calling webhook "${name}": ${what}: ${error.message}`), {
      cause: error,
    });
  });
  if (reviewResponse === undefined) return undefined;
  for (const [key, value] of Object.entries(reviewResponse.auditAnnotations)) {
    request.auditAnnotations?.set(`${name}/${key}`, value);
  }
  request.warnings?.push(...reviewResponse.warnings);
  if (!reviewResponse.isAllowed) throw new StatusError(deniedStatus(name, reviewResponse.status));
  return reviewResponse;
}

async function sendReview(
  { client, newUid }: WebhookParts,
  { clientConfig, timeoutSeconds = defaultTimeoutSeconds, admissionReviewVersions }: Hook["webhook"],
  {
    subject,
    resource,
    mayPatch,
  }: { readonly subject: AdmissionSubject; readonly resource: ResourceInfo; readonly mayPatch: boolean },
): Promise<AdmissionReviewResult> {
  const version = reviewVersion(admissionReviewVersions);
  if (version === undefined) {
    throw new WebhookCallError("webhook does not accept known AdmissionReview versions (v1, v1beta1)");
  }
  const uid = newUid();
  const review = admissionReview(subject, resource, { version, uid });
  return readAdmissionResponse(await client.post(clientConfig, review, timeoutSeconds * 1000), {
    version,
    uid,
    mayPatch,
  });
}
