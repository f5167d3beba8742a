// A node's volumes without a kubelet or an API server: objects are in a map, and every volume in use is attached at once.
import { mkdirSync } from "node:fs";
import { mkdtemp, realpath } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Test } from "tap";
import {
  isLocalPathVolume,
  type Node,
  type PersistentVolume,
  type PersistentVolumeSpec,
  type Pod,
  type PodSpec,
  type Volume,
} from "@triarch/apimachinery";
import { seededRng, systemClock, systemTimers, utf8, type Clock, type Timers } from "@triarch/base";
import {
  ApiError,
  type InformerEvent,
  type KubeClient,
  type KubeObject,
  type ObjectKey,
  type ResourceRef,
} from "@triarch/client";
import { removeMountedTree } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { Registry, silentLogger } from "@triarch/telemetry";
import { FakeClock } from "@triarch/test-support";
import { directRunner, IsolatedFiles } from "../../src/volumes/isolation/isolated-files.ts";
import { LocalVolumes } from "../../src/volumes/local-volumes.ts";
import { NodeDirectories } from "../../src/volumes/node-directories.ts";
import type { PodVolumes } from "../../src/volumes/pod-volumes.ts";
import { claimIndex, VolumeManager, type VolumeManagerOptions } from "../../src/volumes/volume-manager.ts";

export const needsRoot = { skip: process.getuid?.() === 0 ? false : "needs root" };
export const claimed = { persistentVolumeClaim: { claimName: "data" } };
export const tokenExpiry = "2033-05-18T03:33:20Z";

export function volumeManager(
  options: Pick<VolumeManagerOptions, "directories" | "client"> & Partial<VolumeManagerOptions>,
): VolumeManager {
  const claims = Buffer.from(JSON.stringify({ exp: Date.parse(tokenExpiry) / 1000 })).toString("base64url");
  return new VolumeManager(systemPlatform, {
    clock: systemClock,
    timers: systemTimers,
    rng: seededRng(1),
    watches: { watchSelection: () => undefined },
    logger: silentLogger,
    recorder: { event: () => undefined },
    source: {
      configMap: async () => undefined,
      secret: async (namespace, name) => new Map([["from", utf8(`${namespace}/${name}`)]]),
      token: async (_pod, { audience }) => `${audience}.${claims}.signature`,
    },
    node: { nodeName: "n", hostIp: "192.0.2.1", allocatable: { cpuMillis: 1, memoryBytes: 2 ** 20, storageBytes: 1 } },
    nodeObject: () => ({}),
    nodeReporter: { cached: () => undefined, changed: () => undefined, report: async () => ({}) },
    nodes: { onChange: () => undefined },
    persistentVolumes: {
      lister: { get: () => undefined, list: () => [], byIndex: () => [] },
      onChange: () => undefined,
    },
    isolatedFiles: directRunner(systemPlatform),
    localVolumes: new LocalVolumes(systemPlatform, { ...options, nodeName: "n", isHollow: false }),
    ...options,
  });
}

/** A pod whose only container uses the volume `v`. */
export function podWith(uid: string, volume: Partial<Volume>, spec: Partial<PodSpec> = {}): Pod {
  const containers = [{ name: "c", volumeMounts: [{ name: "v", mountPath: "/v" }] }];
  return {
    metadata: { namespace: "ns", name: `pod-${uid}`, uid },
    spec: { serviceAccountName: "app", containers, volumes: [{ name: "v", ...volume }], ...spec },
  };
}

/** Objects are keyed by resource alone, so it holds one of each kind. */
function fakeClient(objects: Map<string, KubeObject>): KubeClient {
  const get = async ({ resource }: ResourceRef): Promise<KubeObject> => {
    const found = objects.get(resource);
    if (found === undefined) throw new ApiError(404, { code: 404, message: `${resource} not found` });
    return found;
  };
  const put = async ({ resource }: ResourceRef, object: KubeObject): Promise<KubeObject> => {
    objects.set(resource, object);
    return object;
  };
  const patch = async (ref: ResourceRef, _key: ObjectKey, { metadata }: Required<KubeObject>): Promise<KubeObject> => {
    const labels = { ...(await get(ref)).metadata?.labels, ...metadata.labels };
    return put(ref, { metadata: { ...metadata, labels } });
  };
  return { get, create: put, update: put, patch } as unknown as KubeClient;
}

/** @param patience measures how long file calls take */
export async function volumeNode(
  t: Test,
  options: Partial<VolumeManagerOptions> = {},
  patience: Clock & Timers = new FakeClock(),
) {
  const folder = await realpath(await mkdtemp(join(tmpdir(), "volumes-")));
  const isolatedFiles = new IsolatedFiles(systemPlatform, { clock: patience, timers: patience });
  const directories = new NodeDirectories(systemPlatform, join(folder, "node"), isolatedFiles);
  await directories.create();
  const attachment = { status: { attached: true, attachmentMetadata: { device: "/dev/sdb" } } } as KubeObject;
  const objects = new Map<string, KubeObject>([
    ["nodes", {}],
    ["volumeattachments", attachment],
  ]);
  let listeners: ((event: InformerEvent<PersistentVolume>) => void)[] = [];
  const volumes = (): PersistentVolume[] => [objects.get("persistentvolumes") ?? {}];
  const status = (): Node => {
    const volumesInUse = node.manager.volumesInUse();
    const attached = node.isAttaching ? volumesInUse : [];
    return { status: { volumesInUse, volumesAttached: attached.map((name) => ({ name, devicePath: "" })) } };
  };
  const registry = new Registry();
  const start = async (): Promise<VolumeManager> => {
    registry.clear();
    listeners = [];
    const manager = volumeManager({
      directories,
      isolatedFiles,
      registry,
      client: fakeClient(objects),
      nodeReporter: { cached: status, changed: () => undefined, report: async () => status() },
      persistentVolumes: {
        lister: {
          get: () => volumes()[0],
          list: volumes,
          byIndex: (_index, key) => volumes().filter((volume) => claimIndex(volume).includes(key)),
        },
        onChange: (listener) => listeners.push(listener),
      },
      ...options,
    });
    await manager.start();
    return manager;
  };
  const node = {
    folder,
    directories,
    isolatedFiles,
    objects,
    registry,
    isAttaching: true,
    manager: await start(),
    /** As after a reboot, the new manager has no checkpoints. */
    async restart(): Promise<void> {
      node.manager.close();
      node.manager = await start();
    },
    /** Stores the volume "pv" and its claim "data". A local-path volume gets its directory. */
    bind(spec: PersistentVolumeSpec, metadata = {}, claim = {}): void {
      const claimRef = { namespace: "ns", name: "data" };
      const object = { metadata: { name: "pv", ...metadata }, spec: { claimRef, ...spec } };
      if (isLocalPathVolume(object)) mkdirSync(join(directories.localPath, "pv"), { recursive: true });
      const bound = { spec: { volumeName: "pv" }, status: { phase: "Bound" }, ...claim };
      objects.set("persistentvolumes", object).set("persistentvolumeclaims", bound as KubeObject);
      for (const listener of listeners) listener({ type: "added", object });
    },
    forPod: (): PodVolumes => node.manager.forPod(async () => undefined),
    async setUp(pod: Pod, signal = new AbortController().signal) {
      const podVolumes = node.forPod();
      await podVolumes.setUp(pod, false, signal);
      const { path = "" } = podVolumes.paths.get("v") ?? {};
      return { path, podVolumes, tearDown: () => podVolumes.tearDown(pod.metadata?.uid ?? "") };
    },
  };
  t.teardown(async () => {
    node.manager.close();
    isolatedFiles.close();
    await removeMountedTree(folder, { platform: systemPlatform });
  });
  return node;
}
