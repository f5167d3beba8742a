import type { StoredResource } from "@triarch/api-storage";
import type { KmsSeeds, Transformer } from "@triarch/encryption";
import type { StaticToken } from "@triarch/auth";
import type { Clock } from "@triarch/base";
import type { StoreClient } from "@triarch/etcd-server";
import type { Logger, Registry as MetricsRegistry } from "@triarch/telemetry";
import type { AuditOptions } from "../audit/audit.ts";
import type { FrontProxyCredentials } from "../aggregation/front-proxy.ts";
import type { ServerTls } from "../transport/app.ts";
import type { ListenAddress } from "../transport/listeners.ts";
import type { TransportLimits } from "../transport/limits.ts";
import type { ManifestOptions } from "../manifests/manifest-controller.ts";
import type { ServiceAccountKeys } from "../identity/identity.ts";
import type { KubeletCredentials } from "../kubelet/kubelet-access.ts";
import type { StartRouteExtension } from "../request/extension.ts";
import type { FaultSource } from "../request/fault-source.ts";
import type { NodePortOptions } from "../services/node-ports.ts";
import type { SecurityOptions } from "./security-config.ts";

/**
 * A server that a test starts. No balancer is in front of it, so it holds requests until it is ready and stops without a
 * delay. It publishes itself in the `kubernetes` service.
 */
export interface TestServerOptions {
  readonly faults?: FaultSource | undefined;
}

export interface ServeApiOptions extends SecurityOptions {
  /** The caller owns the store. `close` transfers leadership but does not close it. */
  readonly store: StoreClient;
  readonly listen: readonly ListenAddress[];
  readonly tls: ServerTls | undefined;
  /**
   * The address at which other machines reach this server. If it is undefined or loopback, a cluster's server is not
   * added to the `kubernetes` service, and a standalone server is added under one of its machine's addresses.
   */
  readonly advertise: ListenAddress | undefined;
  readonly tokens: readonly StaticToken[];
  /** The current keys; overrides the fixed ones. */
  readonly serviceAccountKeys?: (() => ServiceAccountKeys) | undefined;
  /** Follows the current keys; overrides `encryption`. */
  readonly transformerOf?: ((resource: StoredResource, seeds?: KmsSeeds) => Transformer) | undefined;
  /** The file of `tls.clientCaPem`. The list of revoked certificates is beside it. */
  readonly clientCaFile?: string | undefined;
  /** Cancels a start that is waiting for the store. */
  readonly signal?: AbortSignal | undefined;
  /** For servers without a controller manager: create a namespace's default objects when a pod first needs them. */
  readonly furnishesNamespaces?: boolean | undefined;
  readonly test?: TestServerOptions | undefined;
  readonly kubeletClient: KubeletCredentials | undefined;
  /** The client identity for aggregated API servers. Undefined: the user is not passed to them. */
  readonly frontProxy?: FrontProxyCredentials | undefined;
  /** IPv4 network of service addresses, `10.96.0.0/16`. */
  readonly serviceCidr: string;
  readonly nodePorts?: NodePortOptions | undefined;
  /** Seats of all priority levels. Default: 600. */
  readonly seatsTotal?: number | undefined;
  /** Overrides timeouts and budgets of the API port. */
  readonly transportLimits?: Partial<TransportLimits> | undefined;
  readonly defaultTolerationSeconds?: number | undefined;
  /** This server's name as a member of the store. Manifests need it. */
  readonly name?: string | undefined;
  readonly manifests?: ManifestOptions | undefined;
  /** Undefined: no audit log. */
  readonly audit?: AuditOptions | undefined;
  readonly startRouteExtension?: StartRouteExtension | undefined;
  readonly logger: Logger;
  readonly metrics: MetricsRegistry;
  /** Served at /metrics/etcd. */
  readonly storeMetrics?: (() => Promise<string>) | undefined;
  /** Served at /metrics/problems. */
  readonly problemMetrics?: (() => Promise<string>) | undefined;
  /** The time since the store was last in contact with a quorum. Without it, readiness is checked by reads alone. */
  readonly quorumContactAgeMs?: (() => number) | undefined;
  /** The distance to the farthest voter, which makes the readiness check more patient. */
  readonly quorumDistanceMs?: (() => number) | undefined;
  readonly clock?: Clock;
}
