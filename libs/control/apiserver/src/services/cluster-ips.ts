// Allocates cluster IPs from the server's own ranges and from ServiceCIDR objects. Creating an `IPAddress` object is
// the allocation, so two servers can never assign the same address, and the owner of each is visible in the API.
import { findResource, trackCreate } from "@triarch/api";
import {
  addressBits,
  containsAddress,
  formatIp,
  type IpFamily,
  ipFamily,
  isObject,
  type JsonObject,
  listAt,
  type MutableObject,
  objectAt,
  textAt,
  timeText,
} from "@triarch/apimachinery";
import { assertDefined, type Clock, type Rng } from "@triarch/base";
import { type ResourceStore, StorageError } from "@triarch/api-storage";
import { contains, parseServiceCidr, randomAddress, type ServiceCidr, type ServiceCidrs } from "./service-cidr.ts";

/** Random addresses tried before the range is searched in order. */
const randomAttemptsMax = 32;

export interface ServiceName {
  readonly namespace: string;
  readonly name: string;
}

export interface ClusterIps {
  /** The primary family comes first. */
  readonly families: readonly IpFamily[];
  /** The network address of the server's own range. It is never allocated; a dry run returns it, as in Kubernetes. */
  network(family: string): string;
  /** @returns undefined when all ranges are exhausted */
  takeAny(family: string, owner: ServiceName): Promise<string | undefined>;
  /** A dry run does not check whether the address is in use, as in Kubernetes. @returns the error message, if any */
  take(address: string, owner: ServiceName, dryRun: boolean): Promise<string | undefined>;
  /** Idempotent: releasing an unallocated address does nothing. */
  release(address: string): Promise<void>;
}

export interface ClusterIpsOptions {
  readonly store: ResourceStore;
  /** The server's own ranges, which are always served. */
  readonly cidrs: ServiceCidrs;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly newUid: () => string;
}

export function clusterIps({ store, cidrs, clock, rng, newUid }: ClusterIpsOptions): ClusterIps {
  const addresses = assertDefined(findResource("networking.k8s.io", "v1", "ipaddresses"), "IPAddresses are not served");
  const serviceCidrs = assertDefined(
    findResource("networking.k8s.io", "v1", "servicecidrs"),
    "ServiceCIDRs are not served",
  );
  const services = assertDefined(findResource("", "v1", "services"), "services are not served");

  const create = async (address: string, owner: ServiceName): Promise<boolean> => {
    const nowMs = clock.nowMs();
    const object = ipAddressObject(address, owner, newUid(), timeText(nowMs));
    trackCreate({ resource: addresses, subresource: "", manager: "kube-apiserver", nowMs }, object);
    try {
      await store.create(addresses, { namespace: "", name: address }, object);
      return true;
    } catch (error) {
      if (error instanceof StorageError && error.failure.code === "alreadyExists") return false;
      throw error;
    }
  };

  /** Whether the owning Service does not exist, because a server died partway through creating it. */
  const isStale = async (address: string): Promise<boolean> => {
    const held = await readOrUndefined(store, addresses, { namespace: "", name: address });
    const parent = objectAt(objectAt(held ?? {}, "spec") ?? {}, "parentRef");
    if (held === undefined || textAt(parent, "resource") !== "services") return false;
    const bornMs = Date.parse(textAt(objectAt(held, "metadata"), "creationTimestamp"));
    if (clock.nowMs() - bornMs < staleAfterMs) return false;
    const key = { namespace: textAt(parent, "namespace"), name: textAt(parent, "name") };
    const service = await readOrUndefined(store, services, key);
    const spec = objectAt(service ?? {}, "spec") ?? {};
    return ![textAt(spec, "clusterIP"), ...listAt(spec, "clusterIPs")].some(
      (ip) => typeof ip === "string" && nameOf(ip) === address,
    );
  };

  const release = async (address: string): Promise<void> => {
    try {
      await store.delete(addresses, { namespace: "", name: nameOf(address) });
    } catch (error) {
      if (!(error instanceof StorageError) || error.failure.code !== "notFound") throw error;
    }
  };

  const ownRange = (family: string): ServiceCidr => cidrs.find((cidr) => cidr.family === family) ?? cidrs[0];

  const ranges = async (family: string): Promise<readonly ServiceCidr[]> => {
    const { items } = await store.list(serviceCidrs);
    const cidr = ownRange(family);
    return [cidr, ...items.flatMap((item) => rangesOf(item.object())).filter(({ text }) => text !== cidr.text)].filter(
      (range) => range.family === family,
    );
  };

  const takeFrom = async (range: ServiceCidr, owner: ServiceName): Promise<string | undefined> => {
    for (let attempt = 0; attempt < randomAttemptsMax; attempt++) {
      const address = formatIp(range.family, randomAddress(range, rng));
      if (await create(address, owner)) return address;
    }
    const { items } = await store.list(addresses);
    const held = new Set(items.map((item) => item.name));
    for (const address of searchOrder(range)) {
      const text = formatIp(range.family, address);
      if (!held.has(text) && (await create(text, owner))) return text;
    }
    return undefined;
  };

  return {
    families: cidrs.map(({ family }) => family),
    network: (family) => formatIp(ownRange(family).family, ownRange(family).first - 1n),
    takeAny: async (family, owner) => {
      for (const range of await ranges(family)) {
        const address = await takeFrom(range, owner);
        if (address !== undefined) return address;
      }
      return undefined;
    },
    take: async (wanted, owner, dryRun) => {
      const [address, family] = [nameOf(wanted), ipFamily(wanted) ?? ""];
      const range = (await ranges(family)).find(({ text }) => containsAddress(text, address));
      if (range === undefined && !dryRun) return "the provided network does not match the current range";
      if (range === undefined || !contains(range, addressBits(address))) {
        const valid = `The range of valid IPs is ${(range ?? ownRange(family)).text}`;
        return `the provided IP (${address}) is not in the valid range. ${valid}`;
      }
      if (dryRun || (await create(address, owner))) return undefined;
      if (await isStale(address)) {
        await release(address);
        if (await create(address, owner)) return undefined;
      }
      return "provided IP is already allocated";
    },
    release,
  };
}

/** An IPAddress is named by the canonical form, so that two spellings cannot hold one address. */
function nameOf(address: string): string {
  return ipFamily(address) === "IPv6" ? formatIp("IPv6", addressBits(address)) : address;
}

/** The ranges of a ServiceCIDR that is in use. Those that are too large or too small to be served are left out. */
function rangesOf(object: JsonObject): readonly ServiceCidr[] {
  const conditions = listAt(objectAt(object, "status") ?? {}, "conditions").filter(isObject);
  const isOff = conditions.some(
    (condition) => textAt(condition, "type") === "Ready" && textAt(condition, "status") !== "True",
  );
  if (isOff || textAt(objectAt(object, "metadata"), "deletionTimestamp") !== "") return [];
  return listAt(objectAt(object, "spec") ?? {}, "cidrs").flatMap((text) => {
    try {
      return typeof text === "string" ? [parseServiceCidr(text)] : [];
    } catch {
      return [];
    }
  });
}

/** An allocation this old is stale if its Service does not have the address. */
export const staleAfterMs = 60_000;

/** Yields the dynamic band first, then the static band. */
function* searchOrder(cidr: ServiceCidr): Generator<bigint> {
  for (let address = cidr.dynamicFirst; address <= cidr.last; address++) yield address;
  for (let address = cidr.first; address < cidr.dynamicFirst; address++) yield address;
}

async function readOrUndefined(
  store: ResourceStore,
  resource: Parameters<ResourceStore["get"]>[0],
  key: ServiceName,
): Promise<JsonObject | undefined> {
  try {
    return (await store.get(resource, key)).object();
  } catch (error) {
    if (error instanceof StorageError && error.failure.code === "notFound") return undefined;
    throw error;
  }
}

function ipAddressObject(address: string, owner: ServiceName, uid: string, createdAt: string): MutableObject {
  return {
    kind: "IPAddress",
    apiVersion: "networking.k8s.io/v1",
    metadata: {
      name: address,
      uid,
      creationTimestamp: createdAt,
      labels: {
        "ipaddress.kubernetes.io/ip-family": ipFamily(address),
        "ipaddress.kubernetes.io/managed-by": "ipallocator.k8s.io",
      },
    },
    spec: { parentRef: { resource: "services", namespace: owner.namespace, name: owner.name } },
  };
}
