// Admission webhooks. Mutating webhooks are called in sequence, and each sees the earlier changes. Validating webhooks
// are called concurrently.
import { type AdmissionSubject, applyJsonPatch, type AdmissionReviewResult } from "@triarch/api";
import { internalError, type JsonObject, type JsonValue, type MutableObject, StatusError } from "@triarch/apimachinery";
import type { AdmissionPlugin, AdmissionRequest } from "../admission.ts";
import { changeWritten } from "../changed-object.ts";
import type { NamespaceLookup } from "../namespace-lookup.ts";
import { admissionSubject, namespaceOfSubject } from "../subjects.ts";
import { callWebhook, wantedResource, type WebhookParts } from "./call-webhook.ts";
import { isComponentLease } from "./heartbeats.ts";
import { type HookOptions, hookSource } from "./webhook-hooks.ts";

export interface WebhookOptions extends WebhookParts, HookOptions {
  readonly namespaces: NamespaceLookup;
}

export function validatingWebhooks(options: WebhookOptions): AdmissionPlugin {
  const hooksOf = hookSource(options, "validatingwebhookconfigurations");
  const validate = async (request: AdmissionRequest, subject: ReturnType<typeof admissionSubject>): Promise<void> => {
    const hooks = isComponentLease(request) ? [] : await hooksOf(subject);
    if (hooks.length === 0) return;
    const namespace = await namespaceOfSubject(subject, options.namespaces);
    const matched = await Promise.all(hooks.map((hook) => wantedResource(options, hook, subject, namespace)));
    const wanted = hooks.flatMap((hook, index) => {
      const resource = matched[index];
      return resource === undefined ? [] : [{ hook, resource }];
    });
    const calls = wanted.map(({ hook, resource }) =>
      callWebhook(options, hook, { request, subject, resource, mayPatch: false }),
    );
    const failed = (await Promise.allSettled(calls)).find(({ status }) => status === "rejected");
    if (failed?.status === "rejected") throw failed.reason;
  };
  return {
    name: "ValidatingAdmissionWebhook",
    validateCreate: (request) => validate(request, admissionSubject("CREATE", request, request.object, undefined)),
    validateUpdate: (request, next, old) => validate(request, admissionSubject("UPDATE", request, next, old)),
    admitDelete: (request, old) => validate(request, admissionSubject("DELETE", request, undefined, old)),
    admitConnect: (request, options) => validate(request, admissionSubject("CONNECT", request, options, undefined)),
  };
}

export function mutatingWebhooks(options: WebhookOptions): AdmissionPlugin {
  const hooksOf = hookSource(options, "mutatingwebhookconfigurations");
  /** @param next the object to patch; if undefined, patches are not allowed */
  const callInOrder = async (
    request: AdmissionRequest,
    subjectNow: () => AdmissionSubject,
    next: MutableObject | undefined,
    isRepeated: boolean,
  ): Promise<boolean> => {
    const subject = subjectNow();
    const hooks = isComponentLease(request) ? [] : await hooksOf(subject);
    let isChanged = false;
    for (const hook of hooks) {
      if (isRepeated && hook.webhook.reinvocationPolicy !== "IfNeeded") continue;
      const current = subjectNow();
      const resource = await wantedResource(
        options,
        hook,
        current,
        await namespaceOfSubject(current, options.namespaces),
      );
      if (resource === undefined) continue;
      const response = await callWebhook(options, hook, { request, subject: current, resource, mayPatch: true });
      if (response?.patch === undefined || isEmptyList(response.patch)) continue;
      if (next === undefined) {
        const why = `admission webhook "${hook.webhook.name}" attempted to modify the object, which is not supported for this operation`;
        throw new StatusError(internalError(why));
      }
      if (changeWritten(request, next, resource, patchWith(response.patch))) isChanged = true;
    }
    return isChanged;
  };
  return {
    name: "MutatingAdmissionWebhook",
    mutate: (request, next, old, isRepeated) => {
      const operation = old === undefined ? "CREATE" : "UPDATE";
      return callInOrder(request, () => admissionSubject(operation, request, next, old), next, isRepeated);
    },
    admitDelete: async (request, old) => {
      await callInOrder(request, () => admissionSubject("DELETE", request, undefined, old), undefined, false);
    },
    admitConnect: async (request, options) => {
      await callInOrder(request, () => admissionSubject("CONNECT", request, options, undefined), undefined, false);
    },
  };
}

function isEmptyList(patch: AdmissionReviewResult["patch"]): boolean {
  return Array.isArray(patch) && patch.length === 0;
}

/** @throws StatusError 500 */
function patchWith(patch: JsonValue): (shown: JsonObject) => JsonObject {
  return (shown) => {
    try {
      return applyJsonPatch(shown, patch);
    } catch (error) {
      if (error instanceof StatusError) throw new StatusError(internalError(error.message), { cause: error });
      throw error;
    }
  };
}
