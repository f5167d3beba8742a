// Publishes this node's CSI drivers in its CSINode, and in an annotation and topology labels of its Node.
import { isDeepStrictEqual } from "node:util";
import type { CSIDriver, CSINode, CSINodeDriver, Node } from "@triarch/apimachinery";
import { serialQueue, type Timers } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import type { Logger } from "@triarch/telemetry";
import type { Value } from "@triarch/protobuf";
import { ConfigError, orUndefined } from "../../containers/config-source.ts";
import { SerialTask } from "../../model/serial-task.ts";
import { nodeApi } from "./csi-api.ts";
import type { Driver } from "./driver.ts";

export interface CsiNodeOptions {
  readonly client: KubeClient;
  readonly nodeName: string;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly drivers: () => ReadonlyMap<string, Driver>;
}

type NodeInfo = Value<typeof nodeApi.getInfo.response>;

const nodeIdAnnotation = "csi.volume.kubernetes.io/nodeid";
const retryMs = 2_000;
/** While there are drivers, the objects are compared this often. */
const resyncMs = 60_000;
const int32Max = 2 ** 31 - 1;

export class CsiNodeWriter {
  readonly #options: CsiNodeOptions;
  readonly #infos = new WeakMap<Driver, NodeInfo>();
  readonly #serially = serialQueue();
  readonly #syncs: SerialTask;

  constructor(options: CsiNodeOptions) {
    this.#options = options;
    this.#syncs = new SerialTask(options.timers, () =>
      this.#sync().catch((error: unknown) => {
        options.logger.warn({ error: String(error) }, "failed to update the CSINode, retrying");
        return retryMs;
      }),
    );
  }

  /** @throws Error if the driver's id or topology cannot be stored */
  async install(driver: Driver): Promise<void> {
    const info = await driver.call(nodeApi.getInfo, {});
    if (info.nodeId === "") throw new ConfigError(`driver ${driver.name} reported no node id`);
    this.#infos.set(driver, info);
    await this.#serially(() => this.#write(new Map([...this.#options.drivers(), [driver.name, driver]])));
  }

  /** The drivers or the Node have changed. */
  changed(): void {
    this.#syncs.request();
  }

  close(): void {
    void this.#syncs.close();
  }

  async #sync(): Promise<number | undefined> {
    const { drivers } = this.#options;
    const periodsMs = await Promise.all([...drivers().values()].map((driver) => this.#updateLimit(driver)));
    await this.#serially(() => this.#write(drivers()));
    return periodsMs.length === 0 ? undefined : Math.min(resyncMs, ...periodsMs);
  }

  /** Reads the attach limit again if the CSIDriver requires that. @returns the period */
  async #updateLimit(driver: Driver): Promise<number> {
    const object = await orUndefined(
      this.#options.client.get<CSIDriver>(resourceRefs.csiDrivers, { name: driver.name }),
    );
    const periodSeconds = object?.spec.nodeAllocatableUpdatePeriodSeconds;
    const known = this.#infos.get(driver);
    if (periodSeconds === undefined || known === undefined) return Infinity;
    const { volumesMax } = await driver.call(nodeApi.getInfo, {}).catch(() => known);
    this.#infos.set(driver, { ...known, volumesMax });
    return periodSeconds * 1000;
  }

  async #write(drivers: ReadonlyMap<string, Driver>): Promise<void> {
    const { client, nodeName: name } = this.#options;
    const infos = new Map<string, NodeInfo>();
    for (const driverName of [...drivers.keys()].sort()) {
      const driver = drivers.get(driverName);
      const info = driver && this.#infos.get(driver);
      if (info !== undefined) infos.set(driverName, info);
    }
    const node = await client.get<Node>(resourceRefs.nodes, { name });
    const metadata = metadataPatch(node, infos);
    if (metadata !== undefined) await client.patch(resourceRefs.nodes, { name }, { metadata }, { type: "merge" });
    await this.#writeCsiNode(node, [...infos].map(entryOf));
  }

  async #writeCsiNode(node: Node, drivers: readonly CSINodeDriver[]): Promise<void> {
    const { client, nodeName: name } = this.#options;
    const ownerReferences = [{ apiVersion: "v1", kind: "Node", name, uid: node.metadata?.uid ?? "" }];
    const wanted: CSINode = { metadata: { name, ownerReferences }, spec: { drivers } };
    const stored = await orUndefined(client.get<CSINode>(resourceRefs.csiNodes, { name }));
    const before = stored?.spec.drivers ?? [];
    const isOwned = isDeepStrictEqual(stored?.metadata?.ownerReferences, ownerReferences);
    if (isOwned && isDeepStrictEqual(before, drivers)) return;
    // A driver's id and topology keys cannot be changed in place.
    const identityOf = ({ nodeID, topologyKeys }: CSINodeDriver): string =>
      JSON.stringify([nodeID, topologyKeys ?? []]);
    const isReplaced = before.some((old) =>
      drivers.some((now) => now.name === old.name && identityOf(now) !== identityOf(old)),
    );
    if (isReplaced) await client.delete(resourceRefs.csiNodes, { name });
    if (stored === undefined || isReplaced) await client.create(resourceRefs.csiNodes, wanted);
    else await client.update(resourceRefs.csiNodes, { ...wanted, metadata: { ...stored.metadata, ownerReferences } });
  }
}

function entryOf([name, { nodeId, volumesMax, topology }]: readonly [string, NodeInfo]): CSINodeDriver {
  const topologyKeys = Object.keys(topology?.segments ?? {}).sort();
  return {
    name,
    nodeID: nodeId,
    ...(topologyKeys.length === 0 ? {} : { topologyKeys }),
    ...(volumesMax > 0 ? { allocatable: { count: Math.min(volumesMax, int32Max) } } : {}),
  };
}

/** Labels are never removed or changed: volumes may have affinity to them. @returns undefined if the Node is current */
function metadataPatch({ metadata }: Node, infos: ReadonlyMap<string, NodeInfo>): object | undefined {
  const labels: Record<string, string> = {};
  for (const [driver, { topology }] of infos) {
    for (const [key, value] of Object.entries(topology?.segments ?? {})) {
      const present = metadata?.labels?.[key];
      if (present === undefined) labels[key] = value;
      else if (present !== value) {
        throw new ConfigError(`driver ${driver} reports the topology ${key}=${value}, but the node has "${present}"`);
      }
    }
  }
  const ids =
    infos.size === 0 ? null : JSON.stringify(Object.fromEntries([...infos].map(([name, info]) => [name, info.nodeId])));
  const isCurrent = Object.keys(labels).length === 0 && (metadata?.annotations?.[nodeIdAnnotation] ?? null) === ids;
  return isCurrent ? undefined : { labels, annotations: { [nodeIdAnnotation]: ids } };
}
