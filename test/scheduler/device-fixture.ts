// Devices, claims and their controllers for the scheduler's tests. A group of nodes has its own driver and class.
import type { Device, DeviceClassSpec, ExactDeviceRequest, Pod, PodSpec } from "@triarch/apimachinery";
import { seededRng, systemClock } from "@triarch/base";
import { createEventRecorder, resourceRefs } from "@triarch/client";
import type { Claim } from "@triarch/device-allocation";
import { systemPlatform } from "@triarch/platform";
import { Registry, silentLogger } from "@triarch/telemetry";
import { SharedInformers } from "../../apps/controller-manager/src/controller.ts";
import {
  claimReleaseController,
  podClaimsController,
} from "../../apps/controller-manager/src/controllers/resource-claims.ts";
import { until } from "../support/until.ts";
import { addNode, addPod, client, named } from "./fixture.ts";

const groupOf = (name: string): string => name.split("-")[0] ?? "";
export const driverOf = (name: string): string => `${groupOf(name)}.example.com`;

/** @returns a function that stops them */
export async function startClaimControllers(): Promise<() => Promise<unknown>> {
  const stop = new AbortController();
  const common = { client, clock: systemClock, rng: seededRng(4), logger: silentLogger };
  const informers = new SharedInformers(systemPlatform, common);
  const controllers = [podClaimsController, claimReleaseController].map((build) =>
    build({
      ...common,
      platform: systemPlatform,
      reader: client,
      informers,
      recorder: (component) => createEventRecorder({ ...common, component }),
      registry: new Registry(),
      options: { clusterCidr: "", rootCa: undefined, nodeMonitorGracePeriodMs: Infinity },
    }),
  );
  await informers.start(stop.signal);
  const running = Promise.all(controllers.map((controller) => controller.run(stop.signal)));
  return () => {
    stop.abort();
    return running;
  };
}

export async function addClass(group: string, spec: DeviceClassSpec = {}): Promise<void> {
  const selectors = [{ cel: { expression: `device.driver == "${driverOf(group)}"` } }];
  await client.create(resourceRefs.deviceClasses, { metadata: { name: group }, spec: { selectors, ...spec } });
}

export async function addDeviceNode(name: string, count: number, device: Partial<Device> = {}): Promise<void> {
  await addNode(name, 100);
  const devices = Array.from({ length: count }, (_, i) => ({ name: `gpu-${i}`, ...device }));
  const pool = { name, generation: 1, resourceSliceCount: 1 };
  await client.create(resourceRefs.resourceSlices, {
    metadata: { name },
    spec: { driver: driverOf(name), nodeName: name, pool, devices },
  });
}

function claimSpec(name: string, request: Partial<ExactDeviceRequest>): Claim["spec"] {
  return { devices: { requests: [{ name: "gpu", exactly: { deviceClassName: groupOf(name), ...request } }] } };
}

export async function addClaim(name: string, request: Partial<ExactDeviceRequest> = {}): Promise<void> {
  await client.create(resourceRefs.resourceClaims, { metadata: named(name), spec: claimSpec(name, request) });
}

export async function addTemplate(name: string): Promise<void> {
  await client.create(resourceRefs.resourceClaimTemplates, {
    metadata: named(name),
    spec: { spec: claimSpec(name, {}) },
  });
}

/** The pod has a claim of its own name, unless `source` names another, or a template. */
export async function addClaimPod(name: string, source?: object, spec: Partial<PodSpec> = {}): Promise<void> {
  if (source === undefined) await addClaim(name);
  await addPod(name, { resourceClaims: [{ name: "gpu", ...(source ?? { resourceClaimName: name }) }], ...spec });
}

export async function removePod(name: string): Promise<void> {
  await client.delete(resourceRefs.pods, named(name), { gracePeriodSeconds: 0 });
}

export function untilClaim<T>(name: string, read: (claim: Claim) => T | undefined): Promise<T> {
  return until(`claim ${name}: ${String(read)}`, 60_000, async () =>
    read(await client.get<Claim>(resourceRefs.resourceClaims, named(name))),
  );
}

/** As `pool/device`. */
export function devicesOf({ status }: Claim): string[] {
  return status?.allocation?.devices?.results?.map(({ pool, device }) => `${pool}/${device}`) ?? [];
}

export async function podsOfGroup(group: string): Promise<readonly Pod[]> {
  return (await client.list<Pod>(resourceRefs.pods, { labelSelector: `group=${group}` })).items;
}
