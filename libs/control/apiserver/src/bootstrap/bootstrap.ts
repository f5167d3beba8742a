// Creates the objects that every cluster starts with: namespaces, priority classes, flow control configuration,
// APIServices, the ServiceCIDR and the `kubernetes` service. Every server runs this at start-up and leaves existing
// objects unchanged.
import { findResource, type ResourceInfo, type ServedRelease } from "@triarch/api";
import { deepEqual, type JsonObject, type MutableObject, objectAt, StatusError, textAt } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import type { UserInfo } from "@triarch/auth";
import { admissionChain } from "../admission/admission.ts";
import { createObject } from "../registry/create.ts";
import type { Registry } from "../registry/registry.ts";
import { type Decide, type ObjectKey, isReadable, type ResourceStore, StorageError } from "@triarch/api-storage";
import { staleAfterMs } from "../services/cluster-ips.ts";
import { builtInApiServices } from "./api-services.ts";
import { flowControlManager, flowSchemas, priorityLevels } from "./flow-control.ts";
import { isTransient } from "./retry.ts";

export interface BootstrapOptions {
  readonly serviceCidr: string;
  /** Address of the `kubernetes` service: the first of the range. */
  readonly serviceAddress: string;
  /** The target port of the `kubernetes` service. */
  readonly targetPort: number;
  /** Default: the current one. */
  readonly release?: ServedRelease;
}

export const serverUser: UserInfo = { name: "system:apiserver", uid: "", groups: ["system:masters"] };
const flowControl = "flowcontrol.apiserver.k8s.io";
const aggregation = "apiregistration.k8s.io";
const namespaces = ["kube-system", "kube-public", "kube-node-lease", "default"];
const priorityClasses = [
  {
    name: "system-node-critical",
    value: 2_000_001_000,
    description: "For pods that a node needs: they are never evicted from it.",
  },
  {
    name: "system-cluster-critical",
    value: 2_000_000_000,
    description: "For pods that the cluster needs: they may move, not disappear.",
  },
];

export async function bootstrap(served: Registry, options: BootstrapOptions): Promise<void> {
  // A restored webhook has no backend until a server serves, so start-up must not depend on admission.
  const registry = { ...served, admission: admissionChain([]) };
  await Promise.all([
    ...namespaces.map((name) => ensure(registry, "", "v1", "namespaces", "", { metadata: { name } })),
    ...priorityClasses.map(({ name, ...rest }) =>
      ensure(registry, "scheduling.k8s.io", "v1", "priorityclasses", "", {
        metadata: { name },
        ...rest,
        preemptionPolicy: "PreemptLowerPriority",
      }),
    ),
    ...ensureFlowControl(registry),
    ...ensureApiServices(registry, options.release),
    ensure(registry, "networking.k8s.io", "v1", "servicecidrs", "", {
      metadata: { name: "kubernetes" },
      spec: { cidrs: options.serviceCidr.split(",") },
    }),
  ]);
  await ensure(registry, "", "v1", "services", "default", kubernetesService(options));
}

/**
 * Creates the missing objects concurrently, so that their writes can share consensus rounds.
 * @param attempt pass `tryEnsure` to leave retries to the caller
 */
export function ensureFlowControl(registry: Registry, attempt = ensure): readonly Promise<void>[] {
  const make = (plural: string, object: MutableObject): Promise<void> =>
    attempt(registry, flowControl, "v1", plural, "", object, flowControlManager);
  return [
    ...priorityLevels().map((level) => make("prioritylevelconfigurations", level)),
    ...flowSchemas().map((schema) => make("flowschemas", schema)),
  ];
}

function ensureApiServices(registry: Registry, release: ServedRelease = "current"): readonly Promise<void>[] {
  return builtInApiServices(release).map((service) => ensure(registry, aggregation, "v1", "apiservices", "", service));
}

/** Creates the APIServices of the group versions that the current release adds, or removes them for the previous one. */
export async function reconcileApiServices(served: Registry, release: ServedRelease): Promise<void> {
  const registry = { ...served, admission: admissionChain([]) };
  const nameOf = (service: JsonObject): string => textAt(objectAt(service, "metadata"), "name");
  const known = new Set(builtInApiServices("previous").map(nameOf));
  const resource = resourceOf(aggregation, "v1", "apiservices");
  for (const service of builtInApiServices("current").filter((candidate) => !known.has(nameOf(candidate)))) {
    if (release === "current") await tryEnsure(registry, aggregation, "v1", "apiservices", "", service);
    else {
      // One that names a Service is an add-on's.
      const decide: Decide = (stored) => ({
        kind: stored === undefined || objectAt(objectAt(stored.object(), "spec") ?? {}, "service") ? "none" : "delete",
      });
      const key = { namespace: "", name: nameOf(service) };
      if (await exists(registry.store, resource, key)) await registry.store.update(resource, key, decide);
    }
  }
}

function kubernetesService({ serviceAddress, targetPort }: BootstrapOptions): MutableObject {
  return {
    metadata: { name: "kubernetes", labels: { component: "apiserver", provider: "kubernetes" } },
    spec: {
      type: "ClusterIP",
      clusterIP: serviceAddress,
      clusterIPs: [serviceAddress],
      ipFamilyPolicy: "SingleStack",
      sessionAffinity: "None",
      ports: [{ name: "https", protocol: "TCP", port: 443, targetPort }],
    },
  };
}

/**
 * Creates the objects that pods need in a namespace, on servers without a controller manager.
 * @param caPem undefined without TLS
 */
export async function createNamespaceDefaults(
  registry: Registry,
  namespace: string,
  caPem: string | undefined,
): Promise<void> {
  const ca = { metadata: { name: "kube-root-ca.crt" }, data: { "ca.crt": caPem ?? "" } };
  await ensure(registry, "", "v1", "configmaps", namespace, ca);
  await ensure(registry, "", "v1", "serviceaccounts", namespace, { metadata: { name: "default" } });
}

/**
 * How long a create that races with another server is retried. A write that timed out may have left the Service's
 * address allocated, and that is released only when it is stale.
 */
const ensureTimeoutMs = staleAfterMs + 15_000;
const ensureRetryMs = 50;

/**
 * Creates the object unless it exists, with retries. Another server may be creating it concurrently, and may have
 * allocated the Service's address before storing the Service.
 */
async function ensure(...wanted: Parameters<typeof tryEnsure>): Promise<void> {
  const [{ platform }] = wanted;
  const endMs = platform.clock.monotonicMs() + ensureTimeoutMs;
  for (;;) {
    try {
      return await tryEnsure(...wanted);
    } catch (error) {
      // Store failures are left to the caller, which retries with backoff.
      if (!(error instanceof StatusError) || isTransient(error) || platform.clock.monotonicMs() > endMs) throw error;
    }
    await platform.timers.sleep(ensureRetryMs);
  }
}

/** Creates the object unless it exists. @throws StatusError | StorageError */
export async function tryEnsure(
  registry: Registry,
  group: string,
  version: string,
  plural: string,
  namespace: string,
  object: MutableObject,
  fieldManager = "kube-apiserver",
): Promise<void> {
  const resource = resourceOf(group, version, plural);
  const meta = object["metadata"] as { readonly name: string };
  if (await exists(registry.store, resource, { namespace, name: meta.name })) return;
  const request = {
    resource,
    namespace,
    user: serverUser,
    subresource: "",
    fieldManager,
    dryRun: false,
    warnings: [],
  };
  try {
    await createObject(registry, {
      ...request,
      object: { kind: resource.kind, apiVersion: versionText(resource), ...object },
    });
  } catch (error) {
    // Another server created it first.
    if (error instanceof StatusError && error.status.reason === "AlreadyExists") return;
    throw error;
  }
}

/**
 * Writes a server-owned `object` if the stored one differs, keeping its uid and creation timestamp. This bypasses the
 * strategy and admission, so the caller must pass a complete, valid object.
 */
export async function putOwn(store: ResourceStore, resource: ResourceInfo, object: JsonObject): Promise<void> {
  const meta = objectAt(object, "metadata") ?? {};
  await store.update(
    resource,
    { namespace: textAt(meta, "namespace"), name: textAt(meta, "name") },
    (current) => {
      const old = current !== undefined && isReadable(current) ? current.object() : undefined;
      if (old === undefined) return { kind: "put", object };
      const metadata = { ...objectAt(old, "metadata"), labels: meta["labels"] };
      const next = { ...object, metadata };
      return deepEqual(old, next) ? { kind: "none" } : { kind: "put", object: next };
    },
    { createIfAbsent: true },
  );
}

/** Does not decode the row, so an undecodable one exists too. */
async function exists(store: ResourceStore, resource: ResourceInfo, key: ObjectKey): Promise<boolean> {
  try {
    await store.get(resource, key);
    return true;
  } catch (error) {
    if (error instanceof StorageError && error.failure.code === "notFound") return false;
    throw error;
  }
}

export async function readOrUndefined(
  store: ResourceStore,
  resource: ResourceInfo,
  namespace: string,
  name: string,
): Promise<JsonObject | undefined> {
  try {
    return (await store.get(resource, { namespace, name })).object();
  } catch (error) {
    if (error instanceof StorageError && error.failure.code === "notFound") return undefined;
    throw error;
  }
}

export function resourceOf(group: string, version: string, plural: string): ResourceInfo {
  return assertDefined(findResource(group, version, plural), `${plural} are not served`);
}

function versionText({ group, version }: ResourceInfo): string {
  return group === "" ? version : `${group}/${version}`;
}
