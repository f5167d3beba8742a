// Keeps the endpoints of the `kubernetes` service equal to the servers that serve: Endpoints and EndpointSlice
// `default/kubernetes`. Every server reconciles; they all write the same content, so races are harmless.
import { isIPv6 } from "node:net";
import { type JsonObject, timeText } from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import type { Platform, PlatformTimer } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { ResourceStore } from "@triarch/api-storage";
import { putOwn, resourceOf } from "./bootstrap.ts";
import { separateUids } from "./migrations.ts";
import { type ServerLeases, serverLeaseTtlSeconds } from "./server-leases.ts";

export interface EndpointsOptions {
  readonly store: ResourceStore;
  readonly leases: ServerLeases;
  readonly port: number;
  readonly clock: Clock;
  readonly newUid: () => string;
  readonly logger: Logger;
  /** Called after each periodic reconciliation, with the addresses of the servers that serve. It must not block. */
  readonly onServing?: (addresses: readonly string[]) => void;
}

export interface EndpointsReconciler {
  /** Resolves once this server is among the endpoints. */
  start(): Promise<void>;
  /** Removes this server from the endpoints. */
  stop(): Promise<void>;
}

const key = { namespace: "default", name: "kubernetes" };
const endpoints = resourceOf("", "v1", "endpoints");
const slices = resourceOf("discovery.k8s.io", "v1", "endpointslices");

/** The lease is renewed three times per TTL, so two renewals may fail. */
const periodMs = (serverLeaseTtlSeconds * 1000) / 3;

export function endpointsReconciler(platform: Platform, options: EndpointsOptions): EndpointsReconciler {
  const { leases, logger } = options;
  let timer: PlatformTimer | undefined;
  let running: Promise<void> = Promise.resolve();
  let stopped = false;

  const reconcile = async (): Promise<void> => {
    await leases.renew();
    const addresses = await leases.list();
    // On a slow store even the lease that was just renewed can have expired. Without endpoints, pods are rejected.
    if (addresses.length === 0) return;
    await writeEndpoints(options, addresses);
    options.onServing?.(addresses);
  };
  const tick = (): void => {
    running = reconcile()
      .catch((error: unknown) =>
        logger.warn({ error: String(error) }, "cannot update the endpoints of the kubernetes Service"),
      )
      .finally(() => {
        if (!stopped) timer = platform.timers.after(periodMs, tick);
      });
  };
  return {
    start: async () => {
      await reconcile();
      await separateUids(options.store, options.newUid);
      timer = platform.timers.after(periodMs, tick);
    },
    stop: async () => {
      stopped = true;
      timer?.cancel();
      await running;
      try {
        await leases.remove();
        await writeEndpoints(options, await leases.list());
      } catch (error) {
        logger.warn(
          { error: String(error) },
          "this server's address was left in the kubernetes service; its lease will end",
        );
      }
    },
  };
}

/** Writes the endpoints of `addresses` and no others. */
export async function writeEndpoints(
  { store, port, clock, newUid }: Pick<EndpointsOptions, "store" | "port" | "clock" | "newUid">,
  addresses: readonly string[],
): Promise<void> {
  const newMeta = (): JsonObject => ({ ...key, uid: newUid(), creationTimestamp: timeText(clock.nowMs()) });
  await putOwn(store, endpoints, endpointsObject(newMeta(), addresses, port));
  await putOwn(store, slices, sliceObject(newMeta(), addresses, port));
}

/** The mirroring controller must leave it alone: the slice is written here too. */
function endpointsObject(meta: JsonObject, addresses: readonly string[], port: number): JsonObject {
  const subset = {
    addresses: addresses.map((ip) => ({ ip })),
    ports: [{ name: "https", port, protocol: "TCP" }],
  };
  return {
    kind: "Endpoints",
    apiVersion: "v1",
    metadata: { ...meta, labels: { "endpointslice.kubernetes.io/skip-mirror": "true" } },
    ...(addresses.length === 0 ? {} : { subsets: [subset] }),
  };
}

/** A slice has one address type. If the servers differ, IPv4 wins, so that they all write the same slice. */
function sliceObject(meta: JsonObject, addresses: readonly string[], port: number): JsonObject {
  const family = addresses.length > 0 && addresses.every((address) => isIPv6(address)) ? "IPv6" : "IPv4";
  const ofFamily = addresses.filter((address) => isIPv6(address) === (family === "IPv6"));
  return {
    kind: "EndpointSlice",
    apiVersion: "discovery.k8s.io/v1",
    metadata: { ...meta, labels: { "kubernetes.io/service-name": "kubernetes" } },
    addressType: family,
    endpoints: ofFamily.map((address) => ({ addresses: [address], conditions: { ready: true } })),
    ports: [{ name: "https", protocol: "TCP", port }],
  };
}
