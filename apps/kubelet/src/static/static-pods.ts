// Pods from the manifest files of a directory. They run without the API, and mirror pods show them there.
import { join } from "node:path";
import type { Node, Pod } from "@triarch/apimachinery";
import { messageOf, type Timers } from "@triarch/base";
import { type KubeClient, type Lister, objectKey, resourceRefs, splitKey } from "@triarch/client";
import { readUserFile } from "@triarch/config-file";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { configAnnotations, isMirror, uidOf } from "../model/pod-containers.ts";
import type { PodManager } from "../pods/pod-manager.ts";
import { SerialTask } from "../model/serial-task.ts";
import { mirrorPod, staticPod } from "./manifest.ts";

const scanMs = 2_000;
const mirrorRetryMs = 10_000;

export interface StaticPodsOptions {
  /** Without one there are no static pods, and leftover mirror pods are deleted. */
  readonly directory: string | undefined;
  readonly nodeName: string;
  readonly manager: Pick<PodManager, "update" | "remove">;
  readonly client: KubeClient;
  readonly apiPods: Lister<Pod>;
  /** Undefined until the API has been read. */
  readonly node: () => Node | undefined;
  readonly timers: Timers;
  readonly logger: Logger;
}

export function mirrorOf(apiPods: Lister<Pod>, pod: Pod): Pod | undefined {
  const mirror = apiPods.get(objectKey(pod));
  return mirror?.metadata?.annotations?.[configAnnotations.mirror] === uidOf(pod) ? mirror : undefined;
}

export class StaticPods {
  readonly #platform: Platform;
  readonly #options: StaticPodsOptions;
  readonly #scans: SerialTask;
  readonly #mirroring: SerialTask;
  /** By file name. */
  #pods = new Map<string, Pod>();
  /** By file name, so that each problem is logged once. */
  #problems = new Map<string, string>();

  constructor(platform: Platform, options: StaticPodsOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#scans = new SerialTask(options.timers, () => this.#scan());
    this.#mirroring = new SerialTask(options.timers, () => this.#mirror());
  }

  /** Resolves after the first scan. */
  async start(): Promise<void> {
    if ((await this.#scan()) !== undefined) this.#scans.request();
  }

  /** A mirror pod or the Node has changed. */
  apiChanged(): void {
    for (const pod of this.#pods.values()) this.#options.manager.update(pod);
    this.#mirroring.request();
  }

  close(): void {
    void this.#scans.close();
    void this.#mirroring.close();
  }

  /** A manifest that has become invalid or unreadable keeps its last pod running. */
  async #scan(): Promise<number | undefined> {
    const { directory, nodeName, manager, logger } = this.#options;
    if (directory === undefined) return undefined;
    const problems = new Map<string, string>();
    const pods = new Map<string, Pod>();
    const names = await this.#platform.files.readdir(directory).catch((error: NodeJS.ErrnoException) => {
      if (error.code === "ENOENT") return [];
      problems.set(".", `${messageOf(error)}; pod-manifest-path must be a readable directory`);
      return [...this.#pods.keys()];
    });
    for (const name of names.filter((entry) => !entry.startsWith(".")).sort()) {
      if (!/\.(ya?ml|json)$/i.test(name)) {
        problems.set(name, "the file is ignored; end its name with .yaml or .json, or move it away");
        continue;
      }
      try {
        const pod = staticPod(await readUserFile(join(directory, name), { platform: this.#platform }), nodeName);
        const twin = [...pods].find(([, other]) => objectKey(other) === objectKey(pod))?.[0];
        if (twin === undefined) pods.set(name, pod);
        else problems.set(name, `${twin} defines the same pod; remove one of the files`);
      } catch (error) {
        problems.set(name, messageOf(error));
        const previous = this.#pods.get(name);
        if (previous !== undefined) pods.set(name, previous);
      }
    }
    for (const [name, error] of problems) {
      if (this.#problems.get(name) !== error)
        logger.error({ file: join(directory, name), error }, "invalid static pod");
    }
    const missingFrom = (from: Map<string, Pod>, all: Map<string, Pod>): Pod[] =>
      [...all.values()].filter((pod) => ![...from.values()].some((other) => uidOf(other) === uidOf(pod)));
    const [removed, added] = [missingFrom(pods, this.#pods), missingFrom(this.#pods, pods)];
    [this.#pods, this.#problems] = [pods, problems];
    for (const pod of removed) manager.remove(pod);
    if (removed.length + added.length > 0) this.apiChanged();
    return scanMs;
  }

  async #mirror(): Promise<number | undefined> {
    const { client, apiPods, logger } = this.#options;
    const node = this.#options.node();
    if (node === undefined) return undefined;
    const pods = [...this.#pods.values()];
    const current = new Set(pods.map((pod) => mirrorOf(apiPods, pod)));
    const outdated = apiPods
      .list()
      .filter((pod) => isMirror(pod) && (!current.has(pod) || pod.metadata?.deletionTimestamp !== undefined));
    const results = await Promise.allSettled([
      ...outdated.map((pod) =>
        client.delete(resourceRefs.pods, splitKey(objectKey(pod)), {
          gracePeriodSeconds: 0,
          preconditions: { uid: uidOf(pod) },
        }),
      ),
      ...pods
        .filter((pod) => apiPods.get(objectKey(pod)) === undefined)
        .map((pod) => client.create(resourceRefs.pods, mirrorPod(pod, node))),
    ]);
    const failures = results.flatMap((result) => (result.status === "rejected" ? [String(result.reason)] : []));
    if (failures.length === 0) return undefined;
    logger.warn({ errors: failures }, "failed to update mirror pods, retrying");
    return mirrorRetryMs;
  }
}
