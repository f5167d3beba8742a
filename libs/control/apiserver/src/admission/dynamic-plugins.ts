// The plugins that run an administrator's policies and webhooks. They read whole objects, so they run on the thread that
// handles the request. The other plugins need the main thread's caches.
import type { Platform } from "@triarch/platform";
import type { AdmissionPlugin } from "./admission.ts";
import { mutatingPolicies } from "./policies/mutating-policies.ts";
import type { PolicyOptions } from "./policies/policy-source.ts";
import { validatingPolicies } from "./policies/validating-policies.ts";
import { mutatingWebhooks, validatingWebhooks, type WebhookOptions } from "./webhooks/webhooks.ts";

export type DynamicOptions = PolicyOptions & WebhookOptions;

/** In Kubernetes' order. */
export function dynamicPlugins(platform: Platform, options: DynamicOptions): readonly AdmissionPlugin[] {
  return [
    mutatingPolicies(platform, options),
    mutatingWebhooks(options),
    validatingPolicies(platform, options),
    validatingWebhooks(options),
  ];
}
