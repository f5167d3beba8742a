// Assembles the API server: everything between the store client and the listening sockets.
//
// Start order: storage, caches, sockets, bootstrap objects, endpoints.
// Stop order: fail readiness, drain connections while requests in flight finish and leadership is transferred, end
// watches, close sockets. The whole stop has a deadline.
import { formatIp, kubernetesVersion } from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import { kmsProviders } from "@triarch/encryption";
import type { Platform } from "@triarch/platform";
import { type HealthCheck, HealthSlis, registerBuildInfo } from "@triarch/telemetry";
import type { WebhookClient } from "../tunnel/webhook-client.ts";
import { Audit } from "../audit/audit.ts";
import { followTrust, publishTrust } from "../bootstrap/publish-trust.ts";
import { type RemoteApis, remoteApis } from "../aggregation/remote-apis.ts";
import { MetricsApi } from "../resource-metrics/metrics-api.ts";
import { bootstrap, reconcileApiServices } from "../bootstrap/bootstrap.ts";
import { type EndpointsReconciler, endpointsReconciler, writeEndpoints } from "../bootstrap/kubernetes-endpoints.ts";
import { serverLeases } from "../bootstrap/server-leases.ts";
import { publishedAddress } from "../bootstrap/published-address.ts";
import { reconcileRoles } from "../bootstrap/reconcile-roles.ts";
import { prepareOpenApi } from "./prepare-openapi.ts";
import { coreObjects } from "../handlers/extension-routes.ts";
import type { RouteExtension } from "../request/extension.ts";
import { HeartbeatStreams } from "../handlers/heartbeats.ts";
import type { LargeObjectThreads } from "../large-objects/large-object-threads.ts";
import { RowThread } from "../large-objects/row-thread.ts";
import { KmsPlugins } from "../kms/kms-plugins.ts";
import { type PreparedStore, preparedStore } from "../kms/prepared-store.ts";
import { type ApiResponse, jsonResponse } from "../request/response.ts";
import { quorumCheck } from "./quorum-check.ts";
import { recordServiceAddresses } from "../bootstrap/service-addresses.ts";
import { retryBootstrap } from "../bootstrap/retry.ts";
import { dumpResponse } from "../flow-control/dump-paths.ts";
import { Fairness } from "../flow-control/fairness.ts";
import { type ConfigurationFollower, followConfiguration } from "../flow-control/follow-configuration.ts";
import { pathHandler, type PathsOptions } from "../handlers/paths.ts";
import { HolderStore } from "../registry/holder-store.ts";
import { type HttpServer, startHttpServer } from "../transport/http-server.ts";
import type { ListenAddress } from "../transport/listeners.ts";
import { identifyUser, requestHandler } from "../filters/request-handler.ts";
import { RequestMetrics } from "../filters/request-metrics.ts";
import { registerDrillResults } from "../monitoring/drill-metrics.ts";
import { followApiServices, registerObjectCounts } from "../monitoring/object-metrics.ts";
import { scrapeTargetPublisher } from "../monitoring/scrape-targets.ts";
import { memberCheck } from "./member-check.ts";
import { StartupChecks } from "./startup-checks.ts";
import { runManifests } from "./start-manifests.ts";
import { startIdentity } from "./start-identity.ts";
import { kubeletAccess } from "../kubelet/kubelet-access.ts";
import type { ResourceFollower, ResourceStore } from "@triarch/api-storage";
import { startStatusControllers, type OwnStatus } from "../controllers/own-status.ts";
import type { Registry } from "../registry/registry.ts";
import { ReleaseFollower } from "../served-release/release-follower.ts";
import { parseServiceCidrs } from "../services/service-cidr.ts";
import { proxyAgent } from "../handlers/proxy-upstream.ts";
import type { ServeApiOptions } from "./serve-options.ts";
import { buildRegistry } from "./build-registry.ts";
import { openCaches, startCaches } from "./resource-caches.ts";
import { startGuard } from "./start-guard.ts";

export type { ServeApiOptions };

export interface ApiServer {
  /** The listening addresses, with the ports that were bound. */
  readonly addresses: readonly ListenAddress[];
  /** Stops gracefully, within `stopTimeoutMs`. */
  close(): Promise<void>;
}

/** How long a stop waits for requests in flight before it aborts them. */
export const stopTimeoutMs = 10_000;
/**
 * The delay between failing readiness and rejecting connections, so that clients that poll `/readyz` (ours do every 500
 * ms) can move to another server. It ends early when no client is connected.
 */
const drainLingerMs = 1_500;
/** A response proves both: log lines are written synchronously, so a blocked log would block the response. */
const responseChecks = ["ping", "log"].map((name): HealthCheck => ({ name, check: () => undefined }));
/** Building the OpenAPI index blocks the thread, so it waits until the clients have reconnected, unless one requests it. */
const openApiDelayMs = 30_000;
/** @throws Error if an address is in use, the service CIDR is invalid, or the store does not respond */
export async function serveApi(platform: Platform, options: ServeApiOptions): Promise<ApiServer> {
  const server = new RunningApiServer(platform, options);
  await server.start();
  return server;
}

class RunningApiServer implements ApiServer {
  readonly #platform: Platform;
  readonly #options: ServeApiOptions;
  readonly #clock: Clock;
  readonly #store: ResourceStore;
  readonly #kms: KmsPlugins;
  /** Absent without a KMS provider. */
  readonly #kmsStore: PreparedStore | undefined;
  readonly #quorum: ReturnType<typeof quorumCheck>;
  readonly #heartbeats: HeartbeatStreams;
  readonly #served: ReleaseFollower;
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
  readonly #rows: RowThread;
  #largeObjects: LargeObjectThreads | undefined;
  #webhooks: WebhookClient | undefined;
  #extension: RouteExtension | undefined;
  #remoteApis: RemoteApis | undefined;
  readonly #released = new AbortController();
  readonly #started = Promise.withResolvers<void>();
  #notReady: string | undefined = "starting";

  constructor(platform: Platform, options: ServeApiOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#clock = options.clock ?? platform.clock;
    this.#quorum = quorumCheck(platform, options.store, {
      contactAgeMs: options.quorumContactAgeMs,
      distanceMs: options.quorumDistanceMs,
    });
    this.#heartbeats = new HeartbeatStreams(platform, this.#readyChecks(), platform.timers);
    this.#served = new ReleaseFollower(options.store, options.logger);
    const providers = kmsProviders(options.encryption);
    this.#kms = new KmsPlugins(platform, providers, this.#clock, options.logger);
    this.#kmsStore = providers.length === 0 ? undefined : preparedStore(options.store, this.#kms);
    this.#rows = new RowThread(platform);
    this.#store = openCaches(
      platform,
      { ...options, store: this.#kmsStore ?? options.store },
      this.#clock,
      this.#kms.seeds,
      this.#rows.convert,
    );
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
    if (this.#kmsStore !== undefined) await this.#kms.follow(this.#kmsStore.reload, this.#released.signal);
    const loadDeferred = await this.#startup.track("caches", startCaches(this.#store));
    await this.#served.start();
    if (kubeletClient !== undefined) this.#kubelets = kubeletAccess(this.#platform, kubeletClient);
    const parts = { store: this.#store, clock: this.#clock, signal: this.#released.signal };
    const guard = startGuard(this.#platform, this.#options, parts);
    const identity = await startIdentity(this.#platform, this.#options, { ...parts, guard });
    const { registry, webhooks, largeObjects } = await buildRegistry(this.#platform, this.#options, {
      store: this.#store,
      clock: this.#clock,
      cidrs,
      identity,
      signal: this.#released.signal,
    });
    [this.#webhooks, this.#largeObjects] = [webhooks, largeObjects];
    this.#startup.finish("admission");
    const remote = remoteApis(this.#platform, {
      store: this.#store,
      rng: registry.rng,
      timers: this.#platform.timers,
      frontProxy: this.#options.frontProxy,
    });
    this.#remoteApis = remote;
    const tunnels = { kubelets: this.#kubelets, proxyDispatcher: this.#proxyDispatcher, remoteApis: remote };
    const metricsApi =
      this.#kubelets &&
      new MetricsApi(this.#platform, this.#store, { kubelets: this.#kubelets, clock: this.#clock, logger });
    const faults = this.#options.test?.faults;
    const { quorumDistanceMs } = this.#options;
    const api = {
      platform: this.#platform,
      registry,
      identity,
      logger,
      metricsApi,
      largeObjects,
      faults,
      quorumDistanceMs,
      ...tunnels,
    };
    const fairness = new Fairness({
      store: this.#store,
      clock: this.#clock,
      timers: this.#platform.timers,
      metrics: this.#options.metrics,
      seatsTotal: this.#options.seatsTotal,
      hashSeed: this.#platform.random.bytes(4).readUInt32LE(),
    });
    this.#fairness = fairness;
    const { audit, metrics } = this.#options;
    if (audit !== undefined) this.#audit = new Audit(this.#platform, audit, { clock: this.#clock, logger, metrics });
    registerBuildInfo(metrics, kubernetesVersion);
    registerObjectCounts(metrics, this.#store);
    registerDrillResults(this.#platform, metrics, this.#store, registry.customResources);
    const { store, startRouteExtension } = this.#options;
    this.#extension = startRouteExtension?.({ store, objects: coreObjects(this.#store), logger });
    const requestMetrics = new RequestMetrics(metrics, () => this.#clock.monotonicMs());
    const handle = requestHandler({
      api,
      extension: this.#extension,
      paths: pathHandler(this.#platform, {
        serviceAccountTokens: identity.serviceAccountTokens,
        metrics,
        debug: (path, query) => this.#report(path) ?? dumpResponse(fairness.controller, this.#clock, path, query),
        ...this.#monitoringPaths(),
        heartbeats: this.#heartbeats,
        holders: new HolderStore(this.#platform, this.#store),
        serverAddress: () => addressText(this.#options.advertise ?? this.addresses[0]),
        buildDate: new Date(0).toISOString().replace(".000", ""),
        customResources: registry.customResources,
        remoteApis: remote,
        metricsApi,
      }),
      release: () => this.#served.release,
      fairness,
      audit: this.#audit,
      metrics: requestMetrics,
      clock: this.#clock,
      logger,
    });
    this.#http = await startHttpServer(this.#platform, {
      addresses: listen,
      tls,
      logger,
      limits: this.#options.transportLimits,
      guard,
      identify: identifyUser(api),
      handle:
        this.#options.test === undefined ? handle : (request) => this.#started.promise.then(() => handle(request)),
    });
    this.#served.follow(this.#platform, (release) => reconcileApiServices(registry, release));
    const targetPort = this.#options.advertise?.port ?? this.addresses[0]?.port ?? 6443;
    const trust = () => ({ clientCaPem: tls?.clientCaPem, frontProxy: this.#options.frontProxy });
    followTrust(registry, trust, { logger, signal: this.#released.signal });
    await retryBootstrap(
      this.#platform,
      async () => {
        await Promise.all([
          this.#startup.track(
            "objects",
            bootstrap(registry, {
              serviceCidr,
              serviceAddress: formatIp(cidrs[0].family, cidrs[0].first),
              targetPort,
              release: this.#served.release,
            }),
          ),
          this.#startup.track("roles", reconcileRoles(registry)),
        ]);
        await this.#startup.track("trust", publishTrust(registry, trust()));
      },
      this.#options,
    );
    await retryBootstrap(this.#platform, () => recordServiceAddresses(registry), this.#options);
    this.#startup.finish("serviceAddresses");
    this.#ownStatus = startStatusControllers({ registry, logger, serviceCidr, discovery: remote.discovery });
    this.#apiServices = followApiServices(this.#platform, metrics, this.#store);
    this.#definitions = registry.customResources.follow((gone) => requestMetrics.forget(gone));
    this.#startup.finish("controllers");
    this.#flowControl = followConfiguration({ registry, fairness, timers: this.#platform.timers, logger });
    await retryBootstrap(this.#platform, () => this.#publish(registry), this.#options);
    this.#notReady = undefined;
    this.#started.resolve();
    loadDeferred();
    void runManifests(this.#platform, this.#options, { ...registry, handle, signal: this.#released.signal });
    this.#platform.timers
      .after(openApiDelayMs, () => void prepareOpenApi(this.#released.signal, this.#served.release))
      .unref();
    logger.info({ addresses: this.addresses.map(addressText) }, "serving the Kubernetes API");
  }

  /** Adds this server to the endpoints of the `kubernetes` service. */
  async #publish(registry: Registry): Promise<void> {
    const { advertise, store, logger } = this.#options;
    if (advertise === undefined || advertise.host.startsWith("127.")) return this.#publishAlone(registry);
    this.#endpoints = endpointsReconciler(registry.platform, {
      store: this.#store,
      leases: serverLeases(store, advertise.host),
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

  /** A standalone server is the only endpoint, so it writes the endpoints once, without a lease. */
  async #publishAlone({ platform, clock, newUid }: Registry): Promise<void> {
    const own = this.addresses[0];
    const { furnishesNamespaces, test } = this.#options;
    if ((furnishesNamespaces !== true && test === undefined) || own === undefined) return;
    const address = publishedAddress(platform, own.host);
    await writeEndpoints({ store: this.#store, port: own.port, clock, newUid }, address === undefined ? [] : [address]);
  }

  #report(path: string): ApiResponse | undefined {
    if (path === "/debug/release") return jsonResponse(this.#served.report);
    return path === "/debug/kms" ? jsonResponse({ plugins: this.#kms.report }) : undefined;
  }

  #monitoringPaths(): Pick<PathsOptions, "livez" | "readyz" | "metricsPages"> {
    const { storeMetrics, problemMetrics } = this.#options;
    const livez = [...responseChecks, memberCheck(this.#options.store, this.#clock), ...this.#startup.checks()];
    const slis = new HealthSlis({ livez, readyz: this.#readyChecks() });
    const metricsPages = new Map<string, () => string | Promise<string>>([["slis", () => slis.text()]]);
    if (storeMetrics !== undefined) metricsPages.set("etcd", storeMetrics);
    if (problemMetrics !== undefined) metricsPages.set("problems", problemMetrics);
    return { livez: slis.checks("livez"), readyz: slis.checks("readyz"), metricsPages };
  }

  #readyChecks(): readonly HealthCheck[] {
    return [
      ...responseChecks,
      this.#quorum,
      { name: "serving", check: () => this.#notReady },
      ...["watch-caches", "informer-sync"].map((name) => ({ name, check: () => this.#store.problem() })),
      ...this.#startup.checks(),
    ];
  }

  async close(): Promise<void> {
    this.#notReady = "stopping";
    this.#heartbeats.endAll();
    await this.#endpoints?.stop();
    if (this.#options.test === undefined) await this.#http?.connectionsEnded(drainLingerMs);
    await this.#release(stopTimeoutMs);
  }

  async #release(withinMs: number): Promise<void> {
    const deadlineMs = this.#clock.monotonicMs() + withinMs;
    this.#released.abort();
    this.#quorum.close();
    this.#served.close();
    await this.#http?.drain();
    if (withinMs > 0) await Promise.all([this.#handOver(), this.#http?.requestsEnded(withinMs)]);
    this.#definitions?.close();
    this.#apiServices?.close();
    await Promise.all([this.#ownStatus?.close(), this.#flowControl?.close()]);
    // Watches end only now. Their clients resume on another server from their last resourceVersion.
    await this.#store.close();
    await this.#http?.close(Math.max(0, deadlineMs - this.#clock.monotonicMs()));
    this.#fairness?.close();
    await Promise.all([this.#largeObjects?.close(), this.#rows.close()]);
    await this.#extension?.close();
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

function addressText(address: ListenAddress | undefined): string {
  if (address === undefined) return "";
  return address.host.includes(":") ? `[${address.host}]:${address.port}` : `${address.host}:${address.port}`;
}
