// Allocates node ports from one cluster-wide bitmap, like Kubernetes' RangeAllocation, with optimistic writes. A
// missing or unreadable bitmap, as in a snapshot of another cluster, is rebuilt from the Services.
import { findResource } from "@triarch/api";
import {
  base64Bytes,
  base64Text,
  isObject,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "@triarch/apimachinery";
import { assertDefined, type Rng } from "@triarch/base";
import { isReadable, type ResourceStore, type StoredResource } from "@triarch/api-storage/internal";

export const nodePortFirst = 30_000;
export const nodePortLast = 32_767;
const rangeText = `${nodePortFirst}-${nodePortLast}`;
const portCount = nodePortLast - nodePortFirst + 1;
/** The size of Kubernetes' static band: the first ports, which are allocated last so that users can choose them. */
const staticPorts = 86;
const record = { namespace: "", name: "servicenodeports" };
const ranges: StoredResource = {
  group: "",
  version: "v1",
  resource: "rangeallocations",
  kind: "RangeAllocation",
  namespaced: false,
  storagePrefix: "/registry/ranges",
};

export interface NodePorts {
  /** All or nothing. @returns the ports that are not free; empty when all were taken */
  take(ports: readonly number[], dryRun: boolean): Promise<readonly number[]>;
  /** @returns undefined when the range is exhausted */
  takeAny(count: number): Promise<readonly number[] | undefined>;
  release(ports: readonly number[]): Promise<void>;
}

export function isNodePort(port: number): boolean {
  return port >= nodePortFirst && port <= nodePortLast;
}

export function nodePorts({ store, rng }: { readonly store: ResourceStore; readonly rng: Rng }): NodePorts {
  const services = assertDefined(findResource("", "v1", "services"), "services are not served");

  /** Lets `change` add to or remove from the set of used ports, and stores the result. */
  const edit = async <T>(dryRun: boolean, change: (used: Set<number>) => T): Promise<T> => {
    let result: { readonly value: T } | undefined;
    await store.update(
      ranges,
      record,
      async (current) => {
        const used =
          readRecord(current && isReadable(current) ? current.object() : undefined) ??
          (await portsOfServices(store, services));
        result = { value: change(used) };
        return { kind: "put", object: recordOf(used) };
      },
      { createIfAbsent: true, dryRun },
    );
    return assertDefined(result, "the record was stored without being shown").value;
  };

  return {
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
          const port = freePort(used, rng);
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
function freePort(used: ReadonlySet<number>, rng: Rng): number | undefined {
  const dynamicCount = portCount - staticPorts;
  const start = rng.int(dynamicCount);
  for (let i = 0; i < dynamicCount; i++) {
    const port = nodePortFirst + staticPorts + ((start + i) % dynamicCount);
    if (!used.has(port)) return port;
  }
  for (let port = nodePortFirst; port < nodePortFirst + staticPorts; port++) if (!used.has(port)) return port;
  return undefined;
}

/** Bit i of the big-endian number in `data` is port `nodePortFirst + i`. */
function readRecord(object: JsonObject | undefined): Set<number> | undefined {
  if (object === undefined || textAt(object, "range") !== rangeText) return undefined;
  const bytes = base64Bytes(textAt(object, "data"));
  const used = new Set<number>();
  bytes.forEach((byte, i) => {
    for (let bit = 0; bit < 8; bit++) {
      if ((byte >> bit) & 1) used.add(nodePortFirst + (bytes.length - 1 - i) * 8 + bit);
    }
  });
  return used;
}

function recordOf(used: ReadonlySet<number>): JsonObject {
  const bytes = new Uint8Array(Math.ceil(portCount / 8));
  for (const port of used) {
    const offset = port - nodePortFirst;
    const at = bytes.length - 1 - Math.floor(offset / 8);
    bytes[at] = (bytes[at] ?? 0) | (1 << (offset % 8));
  }
  const firstUsed = bytes.findIndex((byte) => byte !== 0);
  const data = firstUsed < 0 ? new Uint8Array(0) : bytes.subarray(firstUsed);
  return {
    kind: "RangeAllocation",
    apiVersion: "v1",
    metadata: { name: record.name },
    range: rangeText,
    data: base64Text(data),
  };
}

async function portsOfServices(store: ResourceStore, services: StoredResource): Promise<Set<number>> {
  const { items } = await store.list(services);
  const used = new Set<number>();
  for (const item of items.filter(isReadable))
    for (const port of portsOf(item.object())) if (isNodePort(port)) used.add(port);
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
