// A copy of the watched objects on disk. A kube-proxy that restarts while the API servers are down serves DNS and
// announces load balancer addresses from it. Rules and routes need no copy, because they stay in the kernel.
import { mkdir, readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { EndpointSlice, Node, Service } from "@triarch/apimachinery";
import { type Component, Indexer, type KubeObject, objectKey } from "@triarch/client";
import {
  onNodeChange,
  serviceIndexes,
  sliceIndexes,
  type ClusterInformers,
  type ClusterView,
} from "./cluster-state.ts";
import { SyncLoop } from "./sync-loop.ts";

const fileName = "objects.json";
const savePeriodMs = 1000;

interface CacheFile {
  readonly formatVersion: number;
  readonly services: readonly Service[];
  readonly slices: readonly EndpointSlice[];
  readonly nodes: readonly Node[];
}

/** @returns undefined if the cache is missing or unusable; the next save replaces it */
export async function loadStateCache(stateDir: string, { logger }: Component): Promise<ClusterView | undefined> {
  try {
    const file = JSON.parse(await readFile(join(stateDir, fileName), "utf8")) as CacheFile;
    if (file.formatVersion !== 1) throw new Error(`unknown format version ${file.formatVersion}`);
    return {
      services: fill(new Indexer<Service>(serviceIndexes), file.services),
      slices: fill(new Indexer<EndpointSlice>(sliceIndexes), file.slices),
      nodes: fill(new Indexer<Node>(), file.nodes),
    };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") logger.warn({ error }, "ignoring the object cache");
    return undefined;
  }
}

/** Saves the objects of synced informers after changes, until the component is stopped. */
export function runStateCache(
  stateDir: string,
  { services, slices, nodes }: ClusterInformers,
  component: Component,
): Promise<void> {
  let generation = 1;
  let savedGeneration = 0;
  const save = async (): Promise<void> => {
    const saving = generation;
    if (saving === savedGeneration) return;
    const content: CacheFile = {
      formatVersion: 1,
      services: services.lister.list().map(trim),
      slices: slices.lister.list().map(trim),
      nodes: nodes.lister.list().map(trim),
    };
    const file = join(stateDir, fileName);
    await mkdir(stateDir, { recursive: true, mode: 0o700 });
    await writeFile(`${file}.new`, JSON.stringify(content), { mode: 0o600 });
    await rename(`${file}.new`, file);
    savedGeneration = saving;
  };
  const loop = new SyncLoop("the object cache", savePeriodMs, save, { hasWork: () => generation !== savedGeneration });
  const changed = (): void => {
    generation += 1;
    loop.wake();
  };
  services.onChange(changed);
  slices.onChange(changed);
  onNodeChange(nodes, changed);
  return loop.run(component);
}

function trim<T extends KubeObject>(object: T): T {
  const { namespace, name, labels } = object.metadata ?? {};
  return { ...object, metadata: { namespace, name, labels } };
}

function fill<T extends KubeObject>(indexer: Indexer<T>, objects: readonly T[]): Indexer<T> {
  for (const object of objects) indexer.set(objectKey(object), object);
  return indexer;
}
