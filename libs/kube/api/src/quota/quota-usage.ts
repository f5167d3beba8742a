// Computes the quota usage of one object, keyed by quota resource name. The API server uses it for admission, and the
// quota controller uses it to recompute totals.
import {
  addQuantities,
  type JsonObject,
  parseQuantity,
  parseTime,
  type PersistentVolumeClaim,
  type Pod,
  type Quantity,
  quantityValue,
  type ResourceV1ResourceClaim,
  type Service,
  typed,
  zeroQuantity,
} from "@triarch/apimachinery";
import { type Amounts, heldSpec, aggregateContainerResources } from "../defaults/pod-resources.ts";
import { isExtendedResource, isNativeResource, type ResourceList } from "../validation/resources.ts";

/** The resource whose objects are counted, in any version. */
export interface Counted {
  readonly group: string;
  readonly resource: string;
}

/** What the extended resources of a ResourceClaim depend on. */
export interface ClaimContext {
  /** The `extendedResourceName` of a DeviceClass. */
  readonly resourceOf: (className: string) => string | undefined;
  /** The pod for whose extended resources the scheduler made the claim. What it is charged, the claim is not. */
  readonly pod: Pod | undefined;
}

const one = parseQuantity("1");
const ofClass = ".storageclass.storage.k8s.io/";
const claimNames = ["persistentvolumeclaims", "requests.storage"];
/** Resources that a quota may also count under their legacy name, without the prefix `count/`. */
const plainNames: ReadonlySet<string> = new Set(["configmaps", "replicationcontrollers", "resourcequotas", "secrets"]);
const serviceNames = ["services", "services.nodeports", "services.loadbalancers"];
/** Container resources, which are counted for both requests and limits. */
const compute = ["cpu", "memory", "ephemeral-storage"];
const podNames: ReadonlySet<string> = new Set([
  "pods",
  ...compute.flatMap((name) => [name, `requests.${name}`, `limits.${name}`]),
]);

/** The suffix after the name of a device class. */
const devicesOfClass = ".deviceclass.resource.k8s.io/devices";
/** Every class provides the extended resource of this prefix and its name. */
const implicitPrefix = "deviceclass.resource.kubernetes.io/";
/** The most devices that a claim can be allocated. A request for all devices is charged this many. */
const allocatedDevicesMax = 32;

/** Reports whether a quota on `name` counts objects of this resource. */
export function isQuotaOf(counted: Counted, name: string): boolean {
  if (name === countName(counted)) return true;
  if (isDeviceClaim(counted)) return name.endsWith(devicesOfClass) || isDeviceRequest(name);
  if (counted.group !== "") return false;
  switch (counted.resource) {
    case "pods":
      return podNames.has(name) || /^(?:requests\.)?hugepages-/.test(name) || isDeviceRequest(name);
    case "services":
      return serviceNames.includes(name);
    case "persistentvolumeclaims":
      return claimNames.some((own) => name === own || name.endsWith(ofClass + own));
    default:
      return name === counted.resource && plainNames.has(name);
  }
}

/** `requests.example.com/gpu` */
function isDeviceRequest(name: string): boolean {
  return name.startsWith(`requests.${implicitPrefix}`) || (!isNativeResource(name) && name.startsWith("requests."));
}

export function isDeviceClaim({ group, resource }: Counted): boolean {
  return group === "resource.k8s.io" && resource === "resourceclaims";
}

function countName({ group, resource }: Counted): string {
  return `count/${group === "" ? resource : `${resource}.${group}`}`;
}

/** @param nowMs a pod whose deletion grace period has passed counts only toward `count/pods` */
export function quotaUsage(counted: Counted, object: JsonObject, nowMs: number, context?: ClaimContext): Amounts {
  const count: readonly (readonly [string, Quantity])[] = [[countName(counted), one]];
  if (isDeviceClaim(counted)) return new Map([...count, ...deviceUsage(typed(object), nowMs, context)]);
  if (counted.group !== "") return new Map(count);
  switch (counted.resource) {
    case "pods":
      return new Map([...count, ...podUsage(typed(object), nowMs)]);
    case "services":
      return new Map([...count, ...serviceUsage(typed(object))]);
    case "persistentvolumeclaims":
      return new Map([...count, ...claimUsage(typed(object))]);
    default:
      return new Map(plainNames.has(counted.resource) ? [...count, [counted.resource, one]] : count);
  }
}

function podUsage(pod: Pod, nowMs: number): Amounts {
  if (isOver(pod, nowMs)) return new Map();
  const spec = heldSpec(pod);
  const of = (part: "requests" | "limits"): Amounts => {
    const own = Object.entries(spec.resources?.[part] ?? {}).map(
      ([name, value]) => [name, parseQuantity(value)] as const,
    );
    const total = new Map([...aggregateContainerResources(spec, part), ...own]);
    for (const [name, value] of Object.entries(spec.overhead ?? {})) {
      const before = total.get(name);
      // Overhead is added to a limit only if the pod has that limit.
      if (before !== undefined || part === "requests") {
        total.set(name, before === undefined ? parseQuantity(value) : addQuantities(before, parseQuantity(value)));
      }
    }
    return total;
  };
  return new Map([["pods", one], ...computeUsage(of("requests"), of("limits"))]);
}

function isOver({ metadata, status }: Pod, nowMs: number): boolean {
  if (status?.phase === "Succeeded" || status?.phase === "Failed") return true;
  const { deletionTimestamp, deletionGracePeriodSeconds } = metadata ?? {};
  if (deletionTimestamp === undefined || deletionGracePeriodSeconds === undefined) return false;
  return nowMs > (parseTime(deletionTimestamp) ?? nowMs) + Number(deletionGracePeriodSeconds) * 1_000;
}

function computeUsage(requests: Amounts, limits: Amounts): Amounts {
  const used = new Map<string, Quantity>();
  for (const [name, value] of requests) {
    const isPlain = compute.includes(name) || name.startsWith("hugepages-");
    if (isPlain) used.set(name, value);
    if (isPlain || isExtendedResource(name) || name.startsWith(implicitPrefix)) used.set(`requests.${name}`, value);
  }
  for (const [name, value] of limits) if (compute.includes(name)) used.set(`limits.${name}`, value);
  return used;
}

/** If a quota counts CPU or memory, every container must specify it. Returns an error message if one does not. */
export function unstatedAmounts(pod: Pod, names: readonly string[]): string | undefined {
  const { containers = [], initContainers = [], resources } = pod.spec ?? { containers: [] };
  if ([resources?.requests, resources?.limits].some((list) => Object.keys(list ?? {}).length > 0)) return undefined;
  const wanted = names.filter((name) => /^(?:requests\.|limits\.)?(?:cpu|memory)$/.test(name)).sort();
  const stated = [...containers, ...initContainers].map((container) => ({
    name: container.name,
    names: computeUsage(parsed(container.resources?.requests), parsed(container.resources?.limits)),
  }));
  const texts = wanted.flatMap((name) => {
    const unspecified = stated.filter((container) => !container.names.has(name)).map((container) => container.name);
    return unspecified.length === 0 ? [] : [`${name} for: ${unspecified.sort().join(",")}`];
  });
  return texts.length === 0 ? undefined : `must specify ${texts.join("; ")}`;
}

function parsed(list: ResourceList | undefined): Amounts {
  return new Map(Object.entries(list ?? {}).map(([name, value]) => [name, parseQuantity(value)]));
}

/** Counts the node ports that will be allocated, because a new Service does not have them yet. */
function serviceUsage({ spec }: Service): Amounts {
  const ports = spec?.ports ?? [];
  const isBalanced = spec?.type === "LoadBalancer";
  const given = isBalanced && spec.allocateLoadBalancerNodePorts === false ? ports.filter(hasNodePort) : ports;
  const nodePorts = isBalanced || spec?.type === "NodePort" ? given.length : 0;
  return new Map([
    ["services", one],
    ["services.nodeports", parseQuantity(String(nodePorts))],
    ["services.loadbalancers", parseQuantity(isBalanced ? "1" : "0")],
  ]);
}

function hasNodePort({ nodePort }: { readonly nodePort?: number }): boolean {
  return (nodePort ?? 0) !== 0;
}

function claimUsage({ metadata, spec, status }: PersistentVolumeClaim): Amounts {
  const annotated = metadata?.annotations?.["volume.beta.kubernetes.io/storage-class"];
  const storageClass = annotated ?? spec?.storageClassName ?? "";
  const wanted = [spec?.resources?.requests?.["storage"], status?.allocatedResources?.["storage"]];
  const [request, allocated] = wanted.map((text) => (text === undefined ? undefined : wholeBytes(parseQuantity(text))));
  const used: [string, Quantity][] = [["persistentvolumeclaims", one]];
  if (request !== undefined) {
    used.push(["requests.storage", allocated !== undefined && allocated.nanos > request.nanos ? allocated : request]);
  }
  return new Map(
    storageClass === ""
      ? used
      : [...used, ...used.map(([name, value]) => [storageClass + ofClass + name, value] as const)],
  );
}

function wholeBytes(quantity: Quantity): Quantity {
  return { ...quantity, nanos: quantityValue(quantity) * 1_000_000_000n };
}

/** For a request with alternatives, each class is charged its largest alternative. */
function deviceUsage({ spec }: ResourceV1ResourceClaim, nowMs: number, context: ClaimContext | undefined): Amounts {
  const used = new Map<string, number>();
  for (const { exactly, firstAvailable = [] } of spec?.devices?.requests ?? []) {
    const most = new Map<string, number>();
    for (const { deviceClassName, allocationMode, count = 0 } of exactly === undefined ? firstAvailable : [exactly]) {
      const devices = allocationMode === "All" ? allocatedDevicesMax : count;
      most.set(deviceClassName, Math.max(devices, most.get(deviceClassName) ?? 0));
    }
    for (const [name, devices] of most) used.set(name, devices + (used.get(name) ?? 0));
  }
  const amounts = new Map([...used].map(([name, devices]) => [name + devicesOfClass, parseQuantity(String(devices))]));
  if (context === undefined) return amounts;
  const extended = new Map<string, number>();
  for (const [name, devices] of used) {
    for (const resource of [implicitPrefix + name, context.resourceOf(name) ?? []].flat()) {
      extended.set(`requests.${resource}`, devices + (extended.get(`requests.${resource}`) ?? 0));
    }
  }
  const ofPod = context.pod === undefined ? undefined : podUsage(context.pod, nowMs);
  for (const [name, devices] of extended) {
    const rest = devices - Number(quantityValue(ofPod?.get(name) ?? zeroQuantity));
    if (rest > 0) amounts.set(name, parseQuantity(String(rest)));
  }
  return amounts;
}
