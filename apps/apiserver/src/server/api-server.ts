// The API server over a store: everything between the store's client and the sockets.
//
// Start: storage, caches, bootstrap, sockets, endpoints. Stop: readiness first, then new answers send clients away while
// running requests end, then watches, leadership, sockets; all within a bound.
import { randomBytes, randomUUID } from "node:crypto";
import { decodeStored, findKind, kubernetesVersion, protobufMessage, resources, strategyFor } from "@triarch/api";
import { formatIp } from "@triarch/apimachinery";
import type { StaticToken } from "@triarch/auth";
import { type Clock, flatText, type Rng, seededRng, systemClock, systemTimers } from "@triarch/base";
import { transformerFor } from "@triarch/encryption";
import type { StoreClient } from "@triarch/etcd-server";
import { createSigningKey } from "@triarch/pki";
import {
  type HealthCheck,
  HealthSlis,
  type Logger,
  registerBuildInfo,
  type Registry as MetricsRegistry,
} from "@triarch/telemetry";
import { admissionChain } from "../admission/admission.ts";
import { admissionPlugins } from "../admission/plugins.ts";
import { type WebhookClient, webhookClient } from "../tunnel/webhook-client.ts";
import { Audit, type AuditOptions } from "../audit/audit.ts";
import type { FrontProxyCredentials } from "../aggregation/front-proxy.ts";
import { publishTrust } from "../bootstrap/publish-trust.ts";
import { type RemoteApis, remoteApis } from "../aggregation/remote-apis.ts";
import { MetricsApi } from "../resource-metrics/metrics-api.ts";
import { bootstrap, furnishNamespace } from "../bootstrap/bootstrap.ts";
import { type EndpointsReconciler, endpointsReconciler, writeEndpoints } from "../bootstrap/kubernetes-endpoints.ts";
import { masterLeases } from "../bootstrap/master-leases.ts";
import { publishedAddress } from "../bootstrap/published-address.ts";
import { reconcileRoles } from "../bootstrap/reconcile-roles.ts";
import { prepareOpenApi } from "./prepare-openapi.ts";
import { quorumCheck } from "./quorum-check.ts";
import { recordServiceAddresses } from "../bootstrap/service-addresses.ts";
import { retryBootstrap } from "../bootstrap/retry.ts";
import { dumpAnswer } from "../flow-control/dump-paths.ts";
import { Fairness } from "../flow-control/fairness.ts";
import { type ConfigurationFollower, followConfiguration } from "../flow-control/follow-configuration.ts";
import { pathHandler, type PathsOptions } from "../handlers/paths.ts";
import type { ServerTls } from "../transport/app.ts";
import { type HttpServer, startHttpServer } from "../transport/http-server.ts";
import type { ListenAddress } from "../transport/listeners.ts";
import type { TransportLimits } from "../transport/limits.ts";
import { identifyUser, requestHandler } from "../filters/request-handler.ts";
import { RequestMetrics } from "../filters/request-metrics.ts";
import { followApiServices, registerObjectCounts } from "../monitoring/object-metrics.ts";
import { scrapeTargetPublisher } from "../monitoring/scrape-targets.ts";
import { StartupChecks } from "./startup-checks.ts";
import { createIdentity, type Identity, type ServiceAccountKeys } from "../identity/identity.ts";
import { kubeletAccess, type KubeletCredentials } from "../kubelet/kubelet-access.ts";
import { openResourceStore, type ResourceFollower, type ResourceStore } from "@triarch/api-storage";
import { keepOwnStatus, type OwnStatus } from "../controllers/own-status.ts";
import { conversions } from "../resources/conversions.ts";
import { customResourceLookup } from "../resources/custom-resources.ts";
import type { Registry } from "../registry/registry.ts";
import { storedResource } from "../resources/stored-version.ts";
import { clusterIps } from "../services/cluster-ips.ts";
import { nodePorts } from "../services/node-ports.ts";
import { serviceAllocator } from "../services/service-allocator.ts";
import { parseServiceCidrs, type ServiceCidrs } from "../services/service-cidr.ts";
import { proxyAgent } from "../handlers/proxy-upstream.ts";
import type { SecurityOptions } from "./security-config.ts";

export interface ServeApiOptions extends SecurityOptions {
  /** Stays the caller's; `close` hands leadership over but does not close it. */
  readonly store: StoreClient;
  readonly listen: readonly ListenAddress[];
  readonly tls: ServerTls | undefined;
  /**
   * Where other machines reach this master. Undefined or loopback: a master of a cluster is not put into the `kubernetes`
   * service; a server alone is, under an address of its machine.
   */
  readonly advertise: ListenAddress | undefined;
  readonly tokens: readonly StaticToken[];
  /** The current keys; overrides the fixed ones. */
  readonly serviceAccountKeys?: (() => ServiceAccountKeys) | undefined;
  /** Cancels a start that is waiting for the store. */
  readonly signal?: AbortSignal | undefined;
  /** True: no controller manager makes what pods need in a namespace, so the first pod that misses it gets it made. */
  readonly furnishesNamespaces?: boolean | undefined;
  readonly kubeletClient: KubeletCredentials | undefined;
  /** Who we are to aggregated API servers. Undefined: they do not learn who asks. */
  readonly frontProxy?: FrontProxyCredentials | undefined;
  /** IPv4 network of service addresses, `10.96.0.0/16`. */
  readonly serviceCidr: string;
  /** Seats of all priority levels. Default: 600. */
  readonly seatsTotal?: number | undefined;
  /** Overrides timeouts and budgets of the API port. */
  readonly transportLimits?: Partial<TransportLimits> | undefined;
  readonly defaultTolerationSeconds?: number | undefined;
  /** Undefined: no audit log. */
  readonly audit?: AuditOptions | undefined;
  readonly logger: Logger;
  readonly metrics: MetricsRegistry;
  /** Served at /metrics/etcd. */
  readonly storeMetrics?: (() => Promise<string>) | undefined;
  readonly clock?: Clock;
}

export interface ApiServer {
  /** What is listened on, with the ports that were taken. */
  readonly addresses: readonly ListenAddress[];
  /** Graceful and bounded: at most `stopTimeoutMs`. */
  close(): Promise<void>;
}

/** Longest a stop waits for running requests before it cuts them. */
export const stopTimeoutMs = 10_000;
/**
 * Between "not ready" and the first refusal, so that clients that look at `/readyz` (ours do every 500 ms) have moved on.
 * It ends early when no client is connected.
 */
const drainLingerMs = 1_500;
/** Building the OpenAPI index holds the thread, so the clients that have waited for readiness are served first. */
const openApiDelayMs = 500;
/** What the start itself reads: their caches are loaded before anything is served. */
const firstResources = [
  ...["nodes", "pods", "services", "namespaces", "endpointslices", "leases", "ipaddresses"],
  ...["roles", "clusterroles", "rolebindings", "clusterrolebindings"],
];

/**
 * Kinds that can be large, and that authorization and admission do not need cached. Readiness does not wait for their
 * caches, which load once the start is over.
 */
const deferredResources = [
  ...["configmaps", "secrets", "events", "controllerrevisions"],
  ...["replicasets", "deployments", "statefulsets", "daemonsets", "jobs", "cronjobs"],
];

/** @throws Error naming what is wrong: an address in use, a bad service CIDR, a store that does not answer */
export async function serveApi(options: ServeApiOptions): Promise<ApiServer> {
  const server = new RunningApiServer(options);
  await server.start();
  return server;
}

class RunningApiServer implements ApiServer {
  readonly #options: ServeApiOptions;
  readonly #clock: Clock;
  readonly #store: ResourceStore;
  readonly #quorum: ReturnType<typeof quorumCheck>;
  #http: HttpServer | undefined;
  #endpoints: EndpointsReconciler | undefined;
  #ownStatus: OwnStatus | undefined;
  #definitions: ResourceFollower | undefined;
  #apiServices: ResourceFollower | undefined;
  readonly #startup = new StartupChecks();
  #fairness: Fairness | undefined;
  #audit: Audit | undefined;
  #flowControl: ConfigurationFollower | undefined;
  #kubelets: ReturnType<typeof kubeletAccess> | undefined;
  readonly #proxyDispatcher = proxyAgent();
  #webhooks: WebhookClient | undefined;
  #remoteApis: RemoteApis | undefined;
  readonly #released = new AbortController();
  #notReady: string | undefined = "starting";

  constructor(options: ServeApiOptions) {
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.#quorum = quorumCheck(options.store);
    this.#store = openResourceStore({
      store: options.store,
      clock: this.#clock,
      transformerOf: (resource) => transformerFor(options.encryption, resource),
      decodeForeign: decodeStored,
      messageOf: (resource, json) => protobufMessage(apiVersionText(resource), resource.kind, json),
      fieldsOf: (resource, object) => {
        const info = resource.custom === undefined ? findKind(apiVersionText(resource), resource.kind) : resource;
        return info === undefined ? {} : strategyFor(info).fieldsForSelector(object);
      },
      onTrouble: (resource, failure) =>
        options.logger.warn({ resource: resource.resource, failure }, "cannot watch a resource in the store"),
      onLoading: ({ resource }, { count, elapsedMs, isDone }) =>
        options.logger.info(
          { resource, objects: count, elapsedMs: Math.round(elapsedMs) },
          isDone ? "loaded watch cache" : "loading watch cache",
        ),
    });
  }

  get addresses(): readonly ListenAddress[] {
    return this.#http?.addresses ?? [];
  }

  async start(): Promise<void> {
    try {
      await this.#start();
    } catch (error) {
      await this.#release(0);
      throw error;
    }
  }

  async #start(): Promise<void> {
    const { logger, listen, tls, serviceCidr, kubeletClient } = this.#options;
    const cidrs = parseServiceCidrs(serviceCidr);
    await this.#store.start(resources.filter((info) => firstResources.includes(info.resource)));
    const loadDeferred = this.#loadOthers();
    if (kubeletClient !== undefined) this.#kubelets = kubeletAccess(kubeletClient);
    const identity = await this.#identity();
    const registry = this.#registry(cidrs, identity);
    const remote = remoteApis({
      ...{ store: this.#store, rng: registry.rng, timers: systemTimers, frontProxy: this.#options.frontProxy },
    });
    this.#remoteApis = remote;
    const tunnels = { kubelets: this.#kubelets, proxyDispatcher: this.#proxyDispatcher, remoteApis: remote };
    const metricsApi =
      this.#kubelets && new MetricsApi(this.#store, { kubelets: this.#kubelets, clock: this.#clock, logger });
    const api = { registry, identity, logger, metricsApi, ...tunnels };
    const fairness = new Fairness({
      ...{ store: this.#store, clock: this.#clock, timers: systemTimers, metrics: this.#options.metrics },
      ...{ seatsTotal: this.#options.seatsTotal, hashSeed: randomBytes(4).readUInt32LE() },
    });
    this.#fairness = fairness;
    const { audit, metrics } = this.#options;
    if (audit !== undefined) this.#audit = new Audit(audit, { clock: this.#clock, logger, metrics });
    registerBuildInfo(metrics, kubernetesVersion);
    registerObjectCounts(metrics, this.#store);
    this.#http = await startHttpServer({
      addresses: listen,
      tls,
      logger,
      limits: this.#options.transportLimits,
      identify: identifyUser(api),
      handle: requestHandler({
        api,
        paths: pathHandler({
          serviceAccountTokens: identity.serviceAccountTokens,
          metrics,
          debug: (path, query) => dumpAnswer(fairness.controller, this.#clock, path, query),
          ...this.#monitoringPaths(),
          serverAddress: () => addressText(this.#options.advertise ?? this.addresses[0]),
          buildDate: new Date(0).toISOString().replace(".000", ""),
          customResources: registry.customResources,
          remoteApis: remote,
          metricsApi,
        }),
        fairness,
        audit: this.#audit,
        metrics: new RequestMetrics(metrics, () => this.#clock.monotonicMs()),
        clock: this.#clock,
        logger,
      }),
    });
    const targetPort = this.#options.advertise?.port ?? this.addresses[0]?.port ?? 6443;
    await retryBootstrap(async () => {
      await Promise.all([
        this.#startup.track(
          "objects",
          bootstrap(registry, { serviceCidr, serviceAddress: formatIp(cidrs[0].family, cidrs[0].first), targetPort }),
        ),
        this.#startup.track("roles", reconcileRoles(registry)),
      ]);
      await this.#startup.track(
        "trust",
        publishTrust(registry, { clientCaPem: tls?.clientCaPem, frontProxy: this.#options.frontProxy }),
      );
    }, this.#options);
    await retryBootstrap(() => recordServiceAddresses(registry), this.#options);
    this.#ownStatus = keepOwnStatus({ registry, logger, serviceCidr, discovery: remote.discovery });
    this.#apiServices = followApiServices(metrics, this.#store);
    this.#definitions = registry.customResources.follow();
    this.#flowControl = followConfiguration({ registry, fairness, timers: systemTimers, logger });
    await retryBootstrap(() => this.#publish(registry), this.#options);
    this.#notReady = undefined;
    loadDeferred();
    setTimeout(() => void prepareOpenApi(this.#released.signal), openApiDelayMs).unref();
    logger.info({ addresses: this.addresses.map(addressText) }, "serving the Kubernetes API");
  }

  async #identity(): Promise<Identity> {
    const { tokens, oidc, logger, serviceAccountIssuer: issuer, serviceAccountKeys } = this.#options;
    const fixed = {
      signingKeyPem: this.#options.serviceAccountKeyPem ?? (await createSigningKey()),
      verificationKeysPem: this.#options.serviceAccountVerificationKeysPem,
    };
    const keys = serviceAccountKeys ?? (() => fixed);
    return createIdentity({ store: this.#store, clock: this.#clock, tokens, keys, issuer, oidc, logger });
  }

  /** Starts the caches that readiness waits for. @returns a function that starts the others */
  #loadOthers(): () => void {
    const others = resources.filter(({ verbs }) => verbs.includes("watch")).map(storedResource);
    const required = others.filter(({ resource }) => !deferredResources.includes(resource));
    this.#store.start(required).catch(() => undefined); // only the end of this server ends it before it is done
    return this.#store.defer(others.filter(({ resource }) => deferredResources.includes(resource)));
  }

  #registry(cidrs: ServiceCidrs, { authorizer, roles }: Identity): Registry {
    const store = this.#store;
    const clock = this.#clock;
    const rng = newRng();
    const newUid = (): string => flatText(randomUUID());
    const { furnishesNamespaces, tls } = this.#options;
    const furnish = async (namespace: string): Promise<void> => furnishNamespace(registry, namespace, tls?.clientCaPem);
    const makeDefault = furnishesNamespaces === true ? furnish : undefined;
    const customResources = customResourceLookup(store);
    const webhooks = webhookClient({ store, rng });
    this.#webhooks = webhooks;
    const converting = conversions(webhooks, newUid);
    const known = { store, rng, clock, authorizer, roles, newUid, customResources };
    const parts = { ...known, makeDefault, webhooks, conversions: converting };
    const admission = admissionChain(
      admissionPlugins({ ...parts, defaultTolerationSeconds: this.#options.defaultTolerationSeconds }),
    );
    const services = serviceAllocator(clusterIps({ store, cidrs, clock, rng, newUid }), nodePorts({ store, rng }));
    const registry = {
      store,
      clock,
      rng,
      newUid,
      admission,
      services,
      customResources,
      conversions: converting,
      metrics: this.#options.metrics,
    };
    return registry;
  }

  /** Puts this master among the endpoints of the `kubernetes` service. */
  async #publish(registry: Registry): Promise<void> {
    const { advertise, store, logger } = this.#options;
    if (advertise === undefined || advertise.host.startsWith("127.")) return this.#publishAlone(registry);
    this.#endpoints = endpointsReconciler({
      store: this.#store,
      leases: masterLeases(store, advertise.host),
      port: advertise.port,
      clock: this.#clock,
      newUid: registry.newUid,
      logger,
      onServing: scrapeTargetPublisher({
        registry,
        apiPort: advertise.port,
        memberCount: async () => (await store.status()).members.length,
        logger,
        signal: this.#released.signal,
      }),
    });
    await this.#endpoints.start();
  }

  /** Nobody else serves: written once, without a lease. */
  async #publishAlone({ clock, newUid }: Registry): Promise<void> {
    const own = this.addresses[0];
    if (this.#options.furnishesNamespaces !== true || own === undefined) return;
    const address = publishedAddress(own.host);
    await writeEndpoints({ store: this.#store, port: own.port, clock, newUid }, address === undefined ? [] : [address]);
  }

  #monitoringPaths(): Pick<PathsOptions, "livez" | "readyz" | "metricsPages"> {
    const { storeMetrics } = this.#options;
    const slis = new HealthSlis({ livez: [{ name: "ping", check: () => undefined }], readyz: this.#readyChecks() });
    const metricsPages = new Map<string, () => string | Promise<string>>([["slis", () => slis.text()]]);
    if (storeMetrics !== undefined) metricsPages.set("etcd", storeMetrics);
    return { livez: slis.checks("livez"), readyz: slis.checks("readyz"), metricsPages };
  }

  #readyChecks(): readonly HealthCheck[] {
    return [
      { name: "ping", check: () => undefined },
      this.#quorum,
      { name: "serving", check: () => this.#notReady },
      { name: "watch-caches", check: () => this.#store.problem() },
      ...this.#startup.checks(),
    ];
  }

  async close(): Promise<void> {
    this.#notReady = "stopping";
    await this.#endpoints?.stop();
    await this.#http?.connectionsEnded(drainLingerMs);
    await this.#release(stopTimeoutMs);
  }

  async #release(withinMs: number): Promise<void> {
    const deadlineMs = this.#clock.monotonicMs() + withinMs;
    this.#released.abort();
    this.#quorum.close();
    await this.#http?.drain();
    if (withinMs > 0) await Promise.all([this.#handOver(), this.#http?.requestsEnded(withinMs)]);
    this.#definitions?.close();
    this.#apiServices?.close();
    await Promise.all([this.#ownStatus?.close(), this.#flowControl?.close()]);
    // Watches end only now: their clients resume elsewhere from where they are.
    await this.#store.close();
    await this.#http?.close(Math.max(0, deadlineMs - this.#clock.monotonicMs()));
    this.#fairness?.close();
    await this.#audit?.close();
    await this.#kubelets?.close();
    await Promise.all([this.#webhooks?.close(), this.#remoteApis?.close()]);
    await this.#proxyDispatcher.destroy();
  }

  async #handOver(): Promise<void> {
    await this.#options.store.handOverLeadership().catch((error: unknown) => {
      this.#options.logger.warn({ error }, "leadership transfer failed");
    });
  }
}

/** For names, not for secrets: the seed only has to differ from master to master. */
function newRng(): Rng {
  return seededRng(randomBytes(4).readUInt32LE());
}

function addressText(address: ListenAddress | undefined): string {
  if (address === undefined) return "";
  return address.host.includes(":") ? `[${address.host}]:${address.port}` : `${address.host}:${address.port}`;
}

function apiVersionText({ group, version }: { readonly group: string; readonly version: string }): string {
  return group === "" ? version : `${group}/${version}`;
}
