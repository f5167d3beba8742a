// Every admission plugin, in Kubernetes' order. Which of them run is a setting.
import { admissionChoiceProblem } from "@triarch/apimachinery";
import { assert, type Clock, type Rng } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { AuthorizerChain } from "../identity/authorizer-chain.ts";
import type { StoredRoles } from "../identity/stored-roles.ts";
import type { Conversions } from "../resources/conversions.ts";
import type { CustomResources } from "../resources/custom-resources.ts";
import type { ResourceStore } from "@triarch/api-storage";
import type { AdmissionPlugin } from "./admission.ts";
import {
  certificateApproval,
  certificateSigning,
  certificateSubjectRestriction,
  trustBundleAttest,
} from "./certificates.ts";
import { claimStatusAccess } from "./claim-status-access.ts";
import { claimResize } from "./claim-resize.ts";
import { storedConfiguration } from "./configured.ts";
import { type DynamicOptions, dynamicPlugins } from "./dynamic-plugins.ts";
import { defaultIngressClass, defaultStorageClass } from "./default-classes.ts";
import { heldNamespaces } from "./held-namespaces.ts";
import { hostMembership } from "./host-membership.ts";
import { ingressRestrictions } from "./ingress-restrictions.ts";
import { limitRanger } from "./limit-ranger.ts";
import { namespaceLifecycle } from "./namespace-lifecycle.ts";
import { namespaceLookup } from "./namespace-lookup.ts";
import { nodeRestriction } from "./node-restriction.ts";
import { storageProtection, taintNewNodes } from "./object-protection.ts";
import { alwaysPullImages } from "./optional/always-pull-images.ts";
import { type EventLimit, eventRateLimit } from "./optional/event-rate-limit.ts";
import { denyServiceExternalIps, limitHardAntiAffinity } from "./optional/field-limits.ts";
import { ownerReferencePermissions } from "./optional/owner-permissions.ts";
import { type NodeSelectorConfiguration, podNodeSelector } from "./optional/pod-node-selector.ts";
import {
  extendedResourceToleration,
  podTolerationRestriction,
  type TolerationConfiguration,
} from "./optional/pod-tolerations.ts";
import { defaultTolerations, priority } from "./pod-defaults.ts";
import { podResize } from "./pod-resize.ts";
import { podSecurity, type PodSecurityConfiguration } from "./pod-security.ts";
import { podTopologyLabels } from "./pod-topology-labels.ts";
import { resourceQuota } from "./quota.ts";
import { roleEscalation } from "./role-escalation.ts";
import { runtimeClass } from "./runtime-class.ts";
import { serviceAccounts } from "./service-accounts.ts";
import type { StaticObjects } from "./static-objects.ts";
import { storedParams } from "./policies/policy-params.ts";
import type { WebhookClient } from "../tunnel/webhook-client.ts";

export type StaticPlugin = `${"Validating" | "Mutating"}Admission${"Webhook" | "Policy"}`;

/** A plugin's `staticManifestsDir`. */
export interface StaticDirectory {
  readonly plugin: StaticPlugin;
  readonly path: string;
}

/** What an AdmissionConfiguration sets. */
export interface PluginConfiguration {
  readonly podSecurity?: PodSecurityConfiguration;
  readonly eventLimits?: readonly EventLimit[];
  readonly nodeSelectors?: NodeSelectorConfiguration;
  readonly tolerations?: TolerationConfiguration;
  readonly staticDirectories?: readonly StaticDirectory[];
}

export interface AdmissionSettings extends PluginConfiguration {
  /** The names of the plugins that run. */
  readonly enabled: ReadonlySet<string>;
}

export interface PluginOptions {
  readonly settings: AdmissionSettings;
  readonly staticObjects?: StaticObjects | undefined;
  readonly store: ResourceStore;
  readonly rng: Rng;
  readonly clock: Clock;
  readonly authorizer: AuthorizerChain;
  readonly roles: StoredRoles;
  /** Creates a namespace's default service account. Undefined if the controller manager does that. */
  readonly makeDefault: ((namespace: string) => Promise<void>) | undefined;
  readonly webhooks: WebhookClient;
  readonly defaultTolerationSeconds?: number | undefined;
  readonly newUid: () => string;
  readonly customResources: CustomResources;
  readonly conversions: Conversions;
}

/** The enabled plugins, in the order in which they run. */
export interface AdmissionPlugins {
  readonly before: readonly AdmissionPlugin[];
  /** Policies and webhooks. */
  readonly dynamic: readonly AdmissionPlugin[];
  readonly after: readonly AdmissionPlugin[];
  readonly dynamicOptions: DynamicOptions;
}

export function admissionPlugins(platform: Platform, options: PluginOptions): AdmissionPlugins {
  const { store, rng, clock, authorizer, roles, makeDefault, webhooks: client, newUid } = options;
  const { customResources, settings, staticObjects } = options;
  const namespaces = namespaceLookup(store);
  const sources = {
    configured: storedConfiguration(store),
    params: storedParams({ ...options, platform }),
    staticObjects,
    namespaces,
  };
  const dynamicOptions = { ...sources, client, authorizer, newUid };
  const before = [
    namespaceLifecycle(namespaces),
    limitHardAntiAffinity,
    limitRanger(store),
    serviceAccounts(platform, { store, rng, makeDefault }),
    nodeRestriction(store, authorizer),
    hostMembership(store),
    heldNamespaces(namespaces),
    taintNewNodes,
    alwaysPullImages,
    podSecurity(store, namespaces, settings.podSecurity),
    podNodeSelector(settings.nodeSelectors ?? new Map(), namespaces),
    priority(store),
    defaultTolerations(options.defaultTolerationSeconds),
    podTolerationRestriction(settings.tolerations ?? { default: [], whitelist: [] }, namespaces),
    eventRateLimit(settings.eventLimits ?? [], clock),
    extendedResourceToleration,
    defaultStorageClass(store),
    storageProtection,
    ownerReferencePermissions(authorizer, customResources),
    claimResize(store),
    runtimeClass(store),
    certificateApproval(authorizer),
    certificateSigning(authorizer),
    trustBundleAttest(authorizer),
    certificateSubjectRestriction,
    defaultIngressClass(store),
    denyServiceExternalIps,
    podTopologyLabels(store),
    podResize(store),
  ];
  const dynamic = dynamicPlugins(platform, dynamicOptions);
  // Quota runs last, so that a request that another plugin rejects is not charged.
  const after = [roleEscalation(store, authorizer, roles), resourceQuota(store, clock)];
  const isEnabled = ({ name }: AdmissionPlugin): boolean => settings.enabled.has(name);
  const all = [...before, ...dynamic, ...after];
  assert(all.filter(isEnabled).length === settings.enabled.size, "every enabled admission plugin is implemented");
  assert(
    all.every(({ name }) => admissionChoiceProblem({ enable: [name] }) === undefined),
    "every admission plugin has a default",
  );
  return {
    before: [claimStatusAccess(authorizer), ...before.filter(isEnabled)],
    dynamic: dynamic.filter(isEnabled),
    after: [...after.filter(isEnabled), ingressRestrictions(store)],
    dynamicOptions,
  };
}
