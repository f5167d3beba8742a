// Extended resources that a DeviceClass provides: a container asks for `example.com/gpu: 2`, and gets a claim's devices.
import {
  type Container,
  type ContainerExtendedResourceRequest,
  type DeviceClass,
  type DeviceRequest,
  parseQuantity,
  type Pod,
  quantityValue,
} from "@triarch/apimachinery";

/** Every class also provides the resource of this prefix and its name. */
const implicitPrefix = "deviceclass.resource.kubernetes.io/";

/** The requests of a pod's generated claim, and which container uses which. */
export interface ExtendedRequests {
  readonly requests: readonly DeviceRequest[];
  readonly mappings: readonly ContainerExtendedResourceRequest[];
}

interface Share {
  readonly name: string;
  readonly count: number;
}

/** If several classes name one resource, the newest provides it, and of equally old ones the first by name. */
export function classesByResource(classes: readonly DeviceClass[]): Map<string, DeviceClass> {
  const winners = new Map<string, DeviceClass>();
  for (const deviceClass of classes) {
    winners.set(implicitPrefix + deviceClass.metadata?.name, deviceClass);
    const resource = deviceClass.spec?.extendedResourceName;
    if (resource === undefined) continue;
    const rival = winners.get(resource);
    if (rival === undefined || takesPrecedence(deviceClass, rival)) winners.set(resource, deviceClass);
  }
  return winners;
}

function takesPrecedence({ metadata: own = {} }: DeviceClass, { metadata: rival = {} }: DeviceClass): boolean {
  if (own.creationTimestamp === rival.creationTimestamp) return (own.name ?? "") < (rival.name ?? "");
  return (own.creationTimestamp ?? "") > (rival.creationTimestamp ?? "");
}

/** @param classNames the class of each resource that is to come from devices */
export function extendedRequests(pod: Pod, classNames: ReadonlyMap<string, string>): ExtendedRequests {
  const requests: DeviceRequest[] = [];
  const mappings: ContainerExtendedResourceRequest[] = [];
  for (const resourceName of [...classNames.keys()].sort()) {
    const deviceClassName = classNames.get(resourceName) ?? "";
    const uses = sharesByContainer(pod, resourceName);
    for (const { name, count } of new Set([...uses.values()].flat())) {
      requests.push({ name, exactly: { deviceClassName, allocationMode: "ExactCount", count } });
    }
    for (const [containerName, shares] of uses) {
      mappings.push(...shares.map(({ name }) => ({ containerName, resourceName, requestName: name })));
    }
  }
  return { requests: requests.sort((left, right) => (left.name < right.name ? -1 : 1)), mappings };
}

/**
 * Each long-running container has its own request. An init container first borrows the devices of those that start after
 * it. What the init containers still lack is one more request, which they use in turn.
 */
function sharesByContainer({ spec }: Pod, resource: string): Map<string, Share[]> {
  const initContainers = spec?.initContainers ?? [];
  const containers = [...initContainers, ...(spec?.containers ?? [])].map((container, index) => ({
    container,
    index,
    own: shareOf(container, index, resource),
    isLongRunning: index >= initContainers.length || container.restartPolicy === "Always",
  }));
  const users = containers.filter(({ own }) => own.count > 0);
  const longRunning = users.filter(({ isLongRunning }) => isLongRunning);
  const uses = new Map(longRunning.map(({ container, own }) => [container.name, [own]]));
  const lacking: Share[][] = [];
  let extra: Share = { name: "", count: 0 };
  for (const { container, index, own } of users.filter(({ isLongRunning }) => !isLongRunning)) {
    const shares: Share[] = [];
    let missing = own.count;
    for (const later of longRunning) {
      if (later.index < index || missing <= 0) continue;
      shares.push(later.own);
      missing -= later.own.count;
    }
    uses.set(container.name, shares);
    if (missing > 0) lacking.push(shares);
    if (missing > extra.count) extra = { name: own.name, count: missing };
  }
  for (const shares of lacking) shares.push(extra);
  return uses;
}

function shareOf({ resources }: Container, index: number, resource: string): Share {
  const requests = resources?.requests ?? {};
  const count = Number(quantityValue(parseQuantity(requests[resource] ?? "0")));
  return { name: `container-${index}-request-${Object.keys(requests).sort().indexOf(resource)}`, count };
}
