// The pod resources API, v1: monitoring agents and network plugins read which container has which device. There are no
// exclusive CPUs, memory blocks or NUMA nodes to report.
import type { Container, Pod } from "@triarch/apimachinery";
import { grpcCodes, handle, type Handler, GrpcError, method } from "@triarch/grpc";
import { field, type Init, message } from "@triarch/protobuf";
import { allContainers, isTerminal } from "../model/pod-containers.ts";
import type { PodContext } from "../pods/pod-context.ts";
import type { PodManager } from "../pods/pod-manager.ts";

const { list, nested, string, strings } = field;

const empty = message({});
const devices = message({ resourceName: string(1), ids: strings(2) });
const claimedDevice = message({
  cdiDevices: list(1, message({ name: string(1) })),
  driver: string(2),
  pool: string(3),
  name: string(4),
  shareId: string(5),
});
const claim = message({ name: string(2), namespace: string(3), devices: list(4, claimedDevice) });
const container = message({ name: string(1), devices: list(2, devices), claims: list(5, claim) });
const pod = message({ name: string(1), namespace: string(2), containers: list(3, container) });

export const podResourcesMethods = {
  list: method("/v1.PodResourcesLister/List", empty, message({ pods: list(1, pod) })),
  get: method(
    "/v1.PodResourcesLister/Get",
    message({ name: string(1), namespace: string(2) }),
    message({ pod: nested(1, pod) }),
  ),
  allocatable: method("/v1.PodResourcesLister/GetAllocatableResources", empty, message({ devices: list(1, devices) })),
};

type Sources = Pick<PodContext, "claims" | "devices">;

export function podResourcesHandlers(pods: Pick<PodManager, "pods" | "find">, sources: Sources): readonly Handler[] {
  return [
    handle(podResourcesMethods.list, () => ({
      pods: pods
        .pods()
        .filter(({ status }) => !isTerminal(status))
        .map((active) => resourcesOf(active, sources)),
    })),
    handle(podResourcesMethods.get, ({ namespace, name }) => {
      const found = pods.find(namespace, name);
      if (found === undefined || isTerminal(found.status))
        throw new GrpcError(grpcCodes.notFound, `pod ${name} in namespace ${namespace} not found`);
      return { pod: resourcesOf(found, sources) };
    }),
    handle(podResourcesMethods.allocatable, () => ({
      devices: [...(sources.devices?.allocatable() ?? [])].flatMap(([resourceName, ids]) =>
        ids.map((id) => ({ resourceName, ids: [id] })),
      ),
    })),
  ];
}

/** An init container that ends passes its devices on, so it is left out. */
function resourcesOf(active: Pod, sources: Sources): Init<typeof pod> {
  const { name, namespace } = active.metadata ?? {};
  const lasting = allContainers(active).filter(({ role }) => role === "sidecar" || role === "main");
  return { name, namespace, containers: lasting.map((entry) => containerOf(active, entry.container, sources)) };
}

function containerOf(active: Pod, spec: Container, sources: Sources): Init<typeof container> {
  const byClaim = Map.groupBy(sources.claims?.devicesOf(active, spec) ?? [], ({ claimName }) => claimName);
  return {
    name: spec.name,
    devices: sources.devices
      ?.healthOf(active, spec)
      .flatMap(({ name, resources = [] }) =>
        resources.map(({ resourceID }) => ({ resourceName: name, ids: [resourceID] })),
      ),
    claims: [...byClaim].map(([name, claimed]) => ({
      name,
      namespace: active.metadata?.namespace,
      devices: claimed.map(({ driver, device }) => ({
        cdiDevices: device.cdiNames.map((cdiName) => ({ name: cdiName })),
        driver,
        pool: device.pool,
        name: device.name,
        shareId: device.shareId || undefined,
      })),
    })),
  };
}
