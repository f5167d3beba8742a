// Assembles what a write passes through: admission, conversion and the allocation of Service addresses.
import { type Clock, flatText, seededRng } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { admissionChain } from "../admission/admission.ts";
import { exportedObjects } from "../admission/exported-objects.ts";
import { admissionPlugins } from "../admission/plugins.ts";
import { type WebhookClient, webhookClient } from "../tunnel/webhook-client.ts";
import { createNamespaceDefaults } from "../bootstrap/bootstrap.ts";
import { loadAdmission } from "../configuration/access-control.ts";
import type { Identity } from "../identity/identity.ts";
import type { ResourceStore } from "@triarch/api-storage";
import { LargeObjectThreads } from "../large-objects/large-object-threads.ts";
import { conversions } from "../resources/conversions.ts";
import { customResourceLookup } from "../resources/custom-resources.ts";
import type { Registry } from "../registry/registry.ts";
import { clusterIps } from "../services/cluster-ips.ts";
import { nodePorts } from "../services/node-ports.ts";
import { serviceAllocator } from "../services/service-allocator.ts";
import type { ServiceCidrs } from "../services/service-cidr.ts";
import type { ServeApiOptions } from "./serve-options.ts";

export interface RegistryParts {
  readonly store: ResourceStore;
  readonly clock: Clock;
  readonly cidrs: ServiceCidrs;
  readonly identity: Identity;
  /** Ends the reloading of static admission manifests. */
  readonly signal: AbortSignal;
}

/** The caller closes `webhooks` and `largeObjects`. @throws Error for an invalid admission configuration */
export async function buildRegistry(
  platform: Platform,
  options: ServeApiOptions,
  { store, clock, cidrs, identity, signal }: RegistryParts,
): Promise<{
  readonly registry: Registry;
  readonly webhooks: WebhookClient;
  readonly largeObjects: LargeObjectThreads;
}> {
  const { furnishesNamespaces, tls, defaultTolerationSeconds, metrics } = options;
  const settings = await loadAdmission(platform, options.admission ?? {});
  const { staticDirectories = [] } = settings;
  const follower =
    staticDirectories.length === 0 ? undefined : await import("../configuration/follow-static-manifests.ts");
  const staticObjects = await follower?.followStaticManifests(platform, staticDirectories, {
    logger: options.logger,
    metrics,
    signal,
  });
  // For names, not for secrets: the seed only has to differ from server to server.
  const rng = seededRng(platform.random.bytes(4).readUInt32LE());
  const newUid = (): string => flatText(platform.random.uuid());
  const createDefaults = async (namespace: string): Promise<void> =>
    createNamespaceDefaults(registry, namespace, tls?.clientCaPem);
  const webhooks = webhookClient(platform, { store, rng });
  const largeObjects = new LargeObjectThreads(platform, webhooks);
  const shared = {
    store,
    clock,
    rng,
    newUid,
    customResources: customResourceLookup(platform, store),
    conversions: conversions(platform, { client: webhooks, newUid, convertElsewhere: largeObjects.convert }),
  };
  const plugins = admissionPlugins(platform, {
    ...shared,
    authorizer: identity.authorizers,
    roles: identity.roles,
    makeDefault: furnishesNamespaces === true ? createDefaults : undefined,
    webhooks,
    settings,
    staticObjects,
    defaultTolerationSeconds,
  });
  const ips = clusterIps({ store, cidrs, clock, rng, newUid });
  const before = [exportedObjects({ ...shared, ips }), ...plugins.before];
  const admission = admissionChain([...before, ...plugins.dynamic, ...plugins.after]);
  const splitAdmission = {
    before: admissionChain(before),
    after: admissionChain(plugins.after),
    dynamicNames: plugins.dynamic.map(({ name }) => name),
    options: plugins.dynamicOptions,
  };
  const services = serviceAllocator(ips, nodePorts({ ...options.nodePorts, store, rng }));
  const registry: Registry = { ...shared, platform, admission, splitAdmission, services, metrics };
  return { registry, webhooks, largeObjects };
}
