// The log files of a node's containers, in the layout that log collectors expect of Kubernetes.
//   pods/NAMESPACE_POD_UID/CONTAINER/ATTEMPT.log   written by the runtime; after a rotation also ATTEMPT.log.1
//   containers/POD_NAMESPACE_CONTAINER-ID.log      a link to it
import { mkdir, rename, rm, stat, symlink } from "node:fs/promises";
import { join, resolve } from "node:path";
import { confinedNames } from "@triarch/base";
import type { PodIdentity } from "@triarch/cri";
import { labelNames, podOf } from "../labels.ts";
import type { ContainerStatus } from "../records.ts";

export const logBytesMax = 10 * 1024 * 1024;
/** Keeps each file name below the limit of 255 bytes. */
const podNameLengthMax = 140;
const linkPrefixLengthMax = 180;

export function rotatedFile(logPath: string): string {
  return `${logPath}.1`;
}

export class LogFiles {
  readonly #pods: string;
  readonly #links: string;

  constructor(logDir: string) {
    this.#pods = resolve(logDir, "pods");
    this.#links = resolve(logDir, "containers");
  }

  podDirectory({ namespace, name, uid }: PodIdentity): string {
    return confinedNames(this.#pods, `${namespace}_${name.slice(0, podNameLengthMax)}_${uid}`);
  }

  /** The runtime does not create the directory of a log. */
  async prepare(pod: PodIdentity, container: string): Promise<void> {
    await mkdir(confinedNames(this.podDirectory(pod), container), { recursive: true });
  }

  async link(pod: PodIdentity, container: { name: string; id: string; logPath: string }): Promise<void> {
    await mkdir(this.#links, { recursive: true });
    await symlink(join(this.podDirectory(pod), container.logPath), this.#linkOf(pod, container));
  }

  async removeContainer({ id, labels, logPath }: ContainerStatus): Promise<void> {
    const link = this.#linkOf(podOf(labels), { id, name: labels[labelNames.container] ?? "" });
    const files = logPath.startsWith(`${this.#pods}/`) ? [logPath, rotatedFile(logPath)] : [];
    for (const file of [link, ...files]) await rm(file, { force: true });
  }

  removePod(pod: PodIdentity): Promise<void> {
    return rm(this.podDirectory(pod), { recursive: true, force: true });
  }

  #linkOf(pod: PodIdentity, { name, id }: { name: string; id: string }): string {
    const prefix = `${pod.name}_${pod.namespace}_${name}`.slice(0, linkPrefixLengthMax);
    return confinedNames(this.#links, `${prefix}-${id}.log`);
  }
}

export async function logSizeBytes(logPath: string): Promise<number> {
  return ((await sizeOf(logPath)) ?? 0) + ((await sizeOf(rotatedFile(logPath))) ?? 0);
}

/** Rotates a running container's log if it is full. @param reopen makes the runtime write to a new file */
export async function rotateLog(logPath: string, reopen: () => Promise<unknown>): Promise<void> {
  const size = await sizeOf(logPath);
  // The file is missing if a kubelet exited between the two steps.
  if (size === undefined) return void (await reopen());
  if (size < logBytesMax) return;
  await rename(logPath, rotatedFile(logPath));
  await reopen().catch(async (error: unknown) => {
    if ((await sizeOf(logPath)) === undefined) await rename(rotatedFile(logPath), logPath);
    throw error;
  });
}

async function sizeOf(file: string): Promise<number | undefined> {
  return (await stat(file).catch(() => undefined))?.size;
}
