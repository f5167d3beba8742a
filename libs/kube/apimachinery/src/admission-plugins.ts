// The admission plugins that the API server implements, for validating its settings.

/** `required` plugins enforce the limits on nodes, tenants and terminating namespaces, and cannot be disabled. */
const pluginDefaults = {
  AlwaysPullImages: "off",
  CertificateApproval: "required",
  CertificateSigning: "required",
  CertificateSubjectRestriction: "required",
  ClusterTrustBundleAttest: "required",
  DefaultIngressClass: "on",
  DefaultStorageClass: "on",
  DefaultTolerationSeconds: "on",
  DenyServiceExternalIPs: "off",
  EventRateLimit: "off",
  ExtendedResourceToleration: "off",
  HeldNamespaces: "required",
  HostMembership: "required",
  LimitPodHardAntiAffinityTopology: "off",
  LimitRanger: "on",
  MutatingAdmissionPolicy: "on",
  MutatingAdmissionWebhook: "on",
  NamespaceLifecycle: "required",
  NodeRestriction: "required",
  OwnerReferencesPermissionEnforcement: "off",
  PersistentVolumeClaimResize: "on",
  PodNodeSelector: "off",
  PodResizeValidator: "on",
  PodSecurity: "on",
  PodTolerationRestriction: "off",
  PodTopologyLabels: "on",
  Priority: "on",
  ResourceQuota: "on",
  RoleEscalation: "required",
  RuntimeClass: "on",
  ServiceAccount: "on",
  StorageObjectInUseProtection: "on",
  TaintNodesByCondition: "on",
  ValidatingAdmissionPolicy: "on",
  ValidatingAdmissionWebhook: "on",
} as const;

export type AdmissionPluginName = keyof typeof pluginDefaults;

const names = Object.keys(pluginDefaults) as readonly AdmissionPluginName[];

export interface AdmissionPluginChoice {
  readonly enable?: readonly string[] | undefined;
  readonly disable?: readonly string[] | undefined;
}

/** @returns the invalid list and the reason, or undefined if the choice is valid */
export function admissionChoiceProblem({
  enable = [],
  disable = [],
}: AdmissionPluginChoice):
  { readonly list: "enable" | "disable"; readonly plugin: string; readonly message: string } | undefined {
  for (const [list, given] of [
    ["enable", enable],
    ["disable", disable],
  ] as const) {
    const unknown = given.find((name) => !Object.hasOwn(pluginDefaults, name));
    if (unknown === undefined) continue;
    const choices = names.filter((name) => pluginDefaults[name] === (list === "enable" ? "off" : "on"));
    return {
      list,
      plugin: unknown,
      message: `names ${unknown}, which is not implemented; choose from ${choices.join(", ")}`,
    };
  }
  const required = names.find((name) => pluginDefaults[name] === "required" && disable.includes(name));
  if (required !== undefined)
    return { list: "disable", plugin: required, message: `names ${required}, which cannot be disabled` };
  const both = disable.find((name) => enable.includes(name));
  return both === undefined
    ? undefined
    : { list: "disable", plugin: both, message: `names ${both}, which is also enabled` };
}

/** The plugins that run with a valid choice. */
export function enabledAdmissionPlugins({ enable = [], disable = [] }: AdmissionPluginChoice): ReadonlySet<string> {
  return new Set(
    names.filter((name) => (pluginDefaults[name] === "off" ? enable.includes(name) : !disable.includes(name))),
  );
}
