// Allocates node ports from one cluster-wide bitmap, like Kubernetes' RangeAllocation, with optimistic writes. A
// missing or unreadable bitmap, as in a snapshot of another cluster, is rebuilt from the Services.
// The bitmap's range only grows. So servers with different ranges share it while a change rolls out, and a port that is
// outside a narrowed range stays allocated until its Service releases it.
import { findResource } from "@triarch/api";
import {
  base64Bytes,
  isObject,
  settingDefaults,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  parsePortRange,
  type PortRange,
  textAt,
} from "@triarch/apimachinery";
import { assertDefined, type Rng } from "@triarch/base";
import { isReadable, type ResourceStore, type StoredResource } from "@triarch/api-storage";

const defaultRange = assertDefined(parsePortRange(settingDefaults.serviceNodePortRange), "the default is a range");
const record = { namespace: "", name: "servicenodeports" };
const ranges: StoredResource = {
  group: "",
  version: "v1",
  resource: "rangeallocations",
  kind: "RangeAllocation",
  namespaced: false,
  storagePrefix: "/registry/ranges",
};

export interface NodePortOptions {
  /** Default: that of `service-node-port-range`. */
  readonly nodePortRange?: PortRange | undefined;
  /** Ports of the control plane, which no Service gets. */
  readonly reservedNodePorts?: readonly number[] | undefined;
}

interface Allocation {
  readonly range: PortRange;
  readonly used: Set<number>;
}

export interface NodePorts {
  readonly range: PortRange;
  readonly reserved: readonly number[];
  /** All or nothing. @returns the ports that are not free; empty when all were taken */
  take(ports: readonly number[], dryRun: boolean): Promise<readonly number[]>;
  /** @returns undefined when the range is exhausted */
  takeAny(count: number): Promise<readonly number[] | undefined>;
  release(ports: readonly number[]): Promise<void>;
}

export function isInRange({ first, last }: PortRange, port: number): boolean {
  return port >= first && port <= last;
}

export function nodePorts(options: NodePortOptions & { readonly store: ResourceStore; readonly rng: Rng }): NodePorts {
  const { store, rng, nodePortRange: range = defaultRange, reservedNodePorts: reserved = [] } = options;
  const services = assertDefined(findResource("", "v1", "services"), "services are not served");

  const covering = async (stored: Allocation | undefined): Promise<Allocation> => {
    if (stored !== undefined && isInRange(stored.range, range.first) && isInRange(stored.range, range.last))
      return stored;
    const { first, last } = stored?.range ?? range;
    const widened = { first: Math.min(first, range.first), last: Math.max(last, range.last) };
    return { range: widened, used: new Set([...(stored?.used ?? []), ...(await portsOfServices(store, services))]) };
  };

  /** Lets `change` add to or remove from the set of used ports, and stores the result. */
  const edit = async <T>(dryRun: boolean, change: (used: Set<number>) => T): Promise<T> => {
    let result: { readonly value: T } | undefined;
    await store.update(
      ranges,
      record,
      async (current) => {
        const allocation = await covering(readRecord(current && isReadable(current) ? current.object() : undefined));
        result = { value: change(allocation.used) };
        return { kind: "put", object: recordOf(allocation) };
      },
      { createIfAbsent: true, dryRun },
    );
    return assertDefined(result, "the record was stored without being shown").value;
  };

  return {
    range,
    reserved,
    take: (ports, dryRun) =>
      edit(dryRun, (used) => {
        const taken = ports.filter((port) => used.has(port));
        if (taken.length === 0) for (const port of ports) used.add(port);
        return taken;
      }),
    takeAny: (count) =>
      edit(false, (used) => {
        const found: number[] = [];
        while (found.length < count) {
          const port = freePort(range, (candidate) => !used.has(candidate) && !reserved.includes(candidate), rng);
          if (port === undefined) {
            for (const taken of found) used.delete(taken);
            return undefined;
          }
          used.add(port);
          found.push(port);
        }
        return found;
      }),
    release: async (ports) => {
      if (ports.length === 0) return;
      await edit(false, (used) => {
        for (const port of ports) used.delete(port);
      });
    },
  };
}

/** Searches the dynamic band from a random offset, then the static band. */
function freePort({ first, last }: PortRange, isFree: (port: number) => boolean, rng: Rng): number | undefined {
  const portCount = last - first + 1;
  // Kubernetes' static band: the first ports, which are allocated last so that users can choose them.
  const staticCount = portCount <= 16 ? 0 : Math.min(Math.max(16, Math.floor(portCount / 32)), 128);
  const dynamicCount = portCount - staticCount;
  const start = rng.int(dynamicCount);
  for (let i = 0; i < dynamicCount; i++) {
    const port = first + staticCount + ((start + i) % dynamicCount);
    if (isFree(port)) return port;
  }
  for (let port = first; port < first + staticCount; port++) if (isFree(port)) return port;
  return undefined;
}

/** Bit i of the big-endian number in `data` is port `range.first + i`. */
function readRecord(object: JsonObject | undefined): Allocation | undefined {
  const range = parsePortRange(textAt(object, "range"));
  if (range === undefined) return undefined;
  const bytes = base64Bytes(textAt(object, "data"));
  const used = new Set<number>();
  bytes.forEach((byte, i) => {
    for (let bit = 0; bit < 8; bit++) {
      if ((byte >> bit) & 1) used.add(range.first + (bytes.length - 1 - i) * 8 + bit);
    }
  });
  return { range, used };
}

function recordOf({ range, used }: Allocation): JsonObject {
  const bytes = new Uint8Array(Math.ceil((range.last - range.first + 1) / 8));
  for (const port of used) {
    if (!isInRange(range, port)) continue;
    const offset = port - range.first;
    const at = bytes.length - 1 - Math.floor(offset / 8);
    bytes[at] = (bytes[at] ?? 0) | (1 << (offset % 8));
  }
  const firstUsed = bytes.findIndex((byte) => byte !== 0);
  const data = firstUsed < 0 ? new Uint8Array(0) : bytes.subarray(firstUsed);
  return {
    kind: "RangeAllocation",
    apiVersion: "v1",
    metadata: { name: record.name },
    range: `${range.first}-${range.last}`,
    data: data.toBase64(),
  };
}

async function portsOfServices(store: ResourceStore, services: StoredResource): Promise<Set<number>> {
  const { items } = await store.list(services);
  const used = new Set<number>();
  for (const item of items.filter(isReadable)) for (const port of portsOf(item.object())) used.add(port);
  return used;
}

/** The node ports a service holds, each once: two protocols may share one. */
export function portsOf(service: JsonObject): readonly number[] {
  const spec = objectAt(service, "spec") ?? {};
  const ports = new Set<number>();
  for (const port of listAt(spec, "ports").filter(isObject)) {
    const nodePort = numberAt(port, "nodePort") ?? 0;
    if (nodePort !== 0) ports.add(nodePort);
  }
  const health = numberAt(spec, "healthCheckNodePort") ?? 0;
  if (health !== 0) ports.add(health);
  return [...ports];
}
