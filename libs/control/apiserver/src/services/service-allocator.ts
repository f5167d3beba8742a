// Allocates the cluster IPs and node ports of Services. A failed write releases everything that it allocated, and a
// successful one releases what it no longer needs.
import { initServiceFamilies, needsClusterIp, needsHealthCheckNodePort, type ResourceInfo } from "@triarch/api";
import {
  childOf,
  type FieldError,
  internalError,
  invalid,
  invalidObject,
  type JsonObject,
  listAt,
  type MutableObject,
  numberAt,
  objectAt,
  StatusError,
  textAt,
} from "@triarch/apimachinery";
import { StorageError } from "@triarch/api-storage";
import type { ClusterIps, ServiceName } from "./cluster-ips.ts";
import { isInRange, type NodePorts, portsOf } from "./node-ports.ts";
import { planChangedPorts, planNewPorts } from "./port-plan.ts";

/**
 * The allocations of one write. A failed release never fails the write: a leaked address is detected as stale the next
 * time it is requested.
 */
export interface Allocation {
  /** Called after a failed write, to release its allocations. */
  release(): Promise<void>;
  /** Called after a successful write, to release what the Service no longer needs. */
  commit(): Promise<void>;
}

/**
 * Ignores resources other than Services. As in Kubernetes, allocation runs before validation, so an allocation failure
 * is the only error reported, and validating admission sees the allocated values.
 */
export interface ServiceAllocator {
  /** Sets IP families, addresses and ports in `object`. @throws StatusError 422 | 500 */
  allocateForCreate(resource: ResourceInfo, object: MutableObject, dryRun: boolean): Promise<Allocation>;
  allocateForUpdate(
    resource: ResourceInfo,
    next: MutableObject,
    old: JsonObject,
    options: { readonly dryRun: boolean },
  ): Promise<Allocation>;
  /** Called after the object has been deleted. */
  releaseAll(resource: ResourceInfo, object: JsonObject): Promise<void>;
}

const nothingTaken: Allocation = { release: async () => undefined, commit: async () => undefined };

export function serviceAllocator(ips: ClusterIps, ports: NodePorts): ServiceAllocator {
  return {
    allocateForCreate: async (resource, service, dryRun) =>
      isService(resource) ? new Work({ resource, ips, ports, dryRun, service, old: undefined }).run() : nothingTaken,
    allocateForUpdate: async (resource, service, old, { dryRun }) =>
      isService(resource) ? new Work({ resource, ips, ports, dryRun, service, old }).run() : nothingTaken,
    releaseAll: async (resource, object) => {
      if (!isService(resource)) return;
      await quietly(async () => {
        for (const address of addressesOf(object)) await ips.release(address);
        await ports.release(portsOf(object));
      });
    },
  };
}

async function quietly(work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    if (!(error instanceof StorageError)) throw error;
  }
}

interface WorkOptions {
  readonly resource: ResourceInfo;
  readonly ips: ClusterIps;
  readonly ports: NodePorts;
  readonly dryRun: boolean;
  readonly service: MutableObject;
  /** The stored object, for an update. */
  readonly old: JsonObject | undefined;
}

/** One service's allocation. */
class Work {
  readonly #options: WorkOptions;
  readonly #spec: MutableObject;
  readonly #oldSpec: JsonObject | undefined;
  readonly #newAddresses: string[] = [];
  readonly #newPorts: number[] = [];

  constructor(options: WorkOptions) {
    this.#options = options;
    this.#spec = childOf(options.service, "spec");
    this.#oldSpec = options.old && (objectAt(options.old, "spec") ?? {});
  }

  async run(): Promise<Allocation> {
    this.#rejectErrors(initServiceFamilies(this.#spec, this.#oldSpec, this.#options.ips.families));
    try {
      this.#rejectErrors(await this.#address());
      this.#rejectErrors(await this.#ports());
    } catch (error) {
      await quietly(() => this.#release());
      throw error;
    }
    return { release: () => quietly(() => this.#release()), commit: () => quietly(() => this.#commit()) };
  }

  #rejectErrors(errors: readonly FieldError[]): void {
    const { resource, service } = this.#options;
    if (errors.length > 0) throw new StatusError(invalidObject(resource, nameOf(service).name, errors));
  }

  async #address(): Promise<readonly FieldError[]> {
    const { service, ips, dryRun, old } = this.#options;
    const spec = this.#spec;
    const primary = textAt(spec, "clusterIP");
    if (!needsClusterIp(spec) || primary === "None") return [];
    const wanted = primary === "" ? [] : [primary, ...addressesOf(service).slice(1)];
    // Validation rejects a change of the addresses that are already held.
    const heldCount =
      old !== undefined && needsClusterIp(this.#oldSpec ?? {}) ? Math.max(1, addressesOf(old).length) : 0;
    const addresses = [...wanted];
    const owner = nameOf(service);
    for (const [i, family] of listAt(spec, "ipFamilies")
      .filter((item) => typeof item === "string")
      .entries()) {
      const given = wanted[i];
      if (given !== undefined && i < heldCount) continue;
      const why = given === undefined ? undefined : await ips.take(given, owner, dryRun);
      if (why !== undefined) return [invalid("spec.clusterIPs", wanted, `failed to allocate IP ${given}: ${why}`)];
      const address = given ?? (dryRun ? ips.network(family) : await ips.takeAny(family, owner));
      if (address === undefined) throw new StatusError(internalError("failed to allocate a serviceIP: range is full"));
      if (!dryRun) this.#newAddresses.push(address);
      addresses[i] = address;
    }
    if (addresses.length > wanted.length) Object.assign(spec, { clusterIP: addresses[0], clusterIPs: addresses });
    return [];
  }

  async #ports(): Promise<readonly FieldError[]> {
    const { ports, dryRun, old } = this.#options;
    const spec = this.#spec;
    const plan = old === undefined ? planNewPorts(spec) : planChangedPorts(spec, portsOf(old));
    for (const { index, nodePort } of plan.named) {
      const why = await this.#take(nodePort);
      if (why !== undefined) return [invalid(`spec.ports[${index}].nodePort`, nodePort, why)];
    }
    const lastNamed = Math.max(0, ...this.#newPorts);
    const health = this.#wantedHealthPort();
    if (health !== undefined && health !== 0) {
      const why = await this.#take(health);
      const text = `failed to allocate requested HealthCheck NodePort ${health}: ${why}`;
      if (why !== undefined) throw new StatusError(internalError(text));
    }
    const count = plan.open.length + (health === 0 ? 1 : 0);
    if (count === 0) return [];
    const found = dryRun ? dryRunPorts(lastNamed, count) : await ports.takeAny(count);
    if (found === undefined) throw new StatusError(internalError("failed to allocate a nodePort: range is full"));
    this.#newPorts.push(...found);
    plan.open.forEach((group, i) => {
      for (const port of group) port["nodePort"] = found[i];
    });
    if (health === 0) spec["healthCheckNodePort"] = found[count - 1];
    return [];
  }

  /** @returns 0 for any port, or undefined if no allocation is needed */
  #wantedHealthPort(): number | undefined {
    const had = this.#oldSpec !== undefined && needsHealthCheckNodePort(this.#oldSpec);
    return had || !needsHealthCheckNodePort(this.#spec)
      ? undefined
      : (numberAt(this.#spec, "healthCheckNodePort") ?? 0);
  }

  /** Allocates a port that the client specified. @returns the error message, if any */
  async #take(wanted: number): Promise<string | undefined> {
    const { ports, dryRun } = this.#options;
    const isNodePort = isInRange(ports.range, wanted);
    // As in Kubernetes, a dry run checks only whether the port is in use.
    if (!isNodePort && !dryRun) {
      return `provided port is not in the valid range. The range of valid ports is ${ports.range.first}-${ports.range.last}`;
    }
    if (ports.reserved.includes(wanted)) return "provided port is reserved for the control plane; choose another";
    const isTaken = this.#newPorts.includes(wanted) || (isNodePort && (await ports.take([wanted], dryRun)).length > 0);
    if (isTaken) return "provided port is already allocated";
    this.#newPorts.push(wanted);
    return undefined;
  }

  async #release(): Promise<void> {
    if (this.#options.dryRun) return;
    for (const address of this.#newAddresses.splice(0)) await this.#options.ips.release(address);
    await this.#options.ports.release(this.#newPorts.splice(0));
  }

  async #commit(): Promise<void> {
    const { service, ips, ports, dryRun, old } = this.#options;
    if (dryRun || old === undefined) return;
    const still = addressesOf(service);
    for (const address of addressesOf(old)) if (!still.includes(address)) await ips.release(address);
    const stillPorts = portsOf(service);
    await ports.release(portsOf(old).filter((port) => !stillPorts.includes(port)));
  }
}

/** It does not depend on the range, whose end may be the last port. */
const dryRunPortBase = 32_768;

/** A dry run does not search for free ports. Like Kubernetes, it returns placeholder numbers. */
function dryRunPorts(lastNamed: number, count: number): readonly number[] {
  const last = lastNamed === 0 ? dryRunPortBase : lastNamed;
  return Array.from({ length: count }, (_, i) => last + 1 + i);
}

function addressesOf(service: JsonObject): readonly string[] {
  const addresses = listAt(objectAt(service, "spec") ?? {}, "clusterIPs");
  return addresses
    .filter((address) => typeof address === "string")
    .filter((address) => address !== "None" && address !== "");
}

function nameOf(service: JsonObject): ServiceName {
  const meta = objectAt(service, "metadata") ?? {};
  return { namespace: textAt(meta, "namespace"), name: textAt(meta, "name") };
}

function isService(resource: ResourceInfo): boolean {
  return resource.group === "" && resource.resource === "services";
}
