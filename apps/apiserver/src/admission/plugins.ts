// The plug-ins that Kubernetes has switched on unless told otherwise, and NodeRestriction, which belongs to the node
// authorizer; in Kubernetes' order.
import type { Authorizer } from "@triarch/auth";
import type { Clock, Rng } from "@triarch/base";
import type { StoredRoles } from "../identity/stored-roles.ts";
import type { Conversions } from "../resources/conversions.ts";
import type { CustomResources } from "../resources/custom-resources.ts";
import type { ResourceStore } from "@triarch/api-storage";
import type { AdmissionPlugin } from "./admission.ts";
import { certificateApproval, certificateSigning, certificateSubjectRestriction } from "./certificates.ts";
import { claimResize } from "./claim-resize.ts";
import { defaultIngressClass, defaultStorageClass } from "./default-classes.ts";
import { hostMembership } from "./host-membership.ts";
import { limitRanger } from "./limit-ranger.ts";
import { namespaceLifecycle } from "./namespace-lifecycle.ts";
import { namespaceLookup } from "./namespace-lookup.ts";
import { nodeRestriction } from "./node-restriction.ts";
import { storageProtection, taintNewNodes } from "./object-protection.ts";
import { defaultTolerations, priority } from "./pod-defaults.ts";
import { podSecurity } from "./pod-security.ts";
import { podTopologyLabels } from "./pod-topology-labels.ts";
import { resourceQuota } from "./quota.ts";
import { roleEscalation } from "./role-escalation.ts";
import { runtimeClass } from "./runtime-class.ts";
import { serviceAccounts } from "./service-accounts.ts";
import { mutatingPolicies } from "./policies/mutating-policies.ts";
import { validatingPolicies } from "./policies/validating-policies.ts";
import type { WebhookClient } from "../tunnel/webhook-client.ts";
import { mutatingWebhooks, validatingWebhooks } from "./webhooks/webhooks.ts";

export interface PluginOptions {
  readonly store: ResourceStore;
  readonly rng: Rng;
  readonly clock: Clock;
  readonly authorizer: Authorizer;
  readonly roles: StoredRoles;
  /** Makes a namespace's default account; undefined: the controller manager does. */
  readonly makeDefault: ((namespace: string) => Promise<void>) | undefined;
  readonly webhooks: WebhookClient;
  readonly defaultTolerationSeconds?: number | undefined;
  readonly newUid: () => string;
  readonly customResources: CustomResources;
  readonly conversions: Conversions;
}

export function admissionPlugins(options: PluginOptions): readonly AdmissionPlugin[] {
  const { store, rng, clock, authorizer, roles, makeDefault, webhooks: client, newUid } = options;
  const { customResources, conversions } = options;
  const namespaces = namespaceLookup(store);
  const policies = { store, namespaces, authorizer, customResources, conversions };
  const webhooks = { client, authorizer, newUid, store, namespaces };
  return [
    namespaceLifecycle(namespaces),
    limitRanger(store),
    serviceAccounts({ store, rng, makeDefault }),
    nodeRestriction(store),
    hostMembership(store),
    taintNewNodes,
    podSecurity(store, namespaces),
    priority(store),
    defaultTolerations(options.defaultTolerationSeconds),
    defaultStorageClass(store),
    storageProtection,
    claimResize(store),
    runtimeClass(store),
    certificateApproval(authorizer),
    certificateSigning(authorizer),
    certificateSubjectRestriction,
    defaultIngressClass(store),
    podTopologyLabels(store),
    mutatingPolicies(policies),
    mutatingWebhooks(webhooks),
    validatingPolicies(policies),
    validatingWebhooks(webhooks),
    roleEscalation(store, authorizer, roles),
    // Last: what others refuse takes nothing.
    resourceQuota(store, clock),
  ];
}
