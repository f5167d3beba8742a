// The log files that the runtime writes for a node's containers, and their rotation.
import { mkdir, rename, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { confinedNames } from "@triarch/base";
import type { PodIdentity } from "@triarch/cri";
import { systemPlatform } from "@triarch/platform";
import { LogLayout, rotatedFile } from "@triarch/pod-logs/internal";
import { labelNames, podOf } from "../labels.ts";
import type { ContainerStatus } from "../records.ts";

export const logBytesMax = 10 * 1024 * 1024;

export class LogFiles {
  readonly #layout: LogLayout;

  constructor(logDir: string) {
    this.#layout = new LogLayout(logDir, { platform: systemPlatform });
  }

  podDirectory(pod: PodIdentity): string {
    return this.#layout.podDirectory(pod);
  }

  /** The runtime does not create the directory of a log. */
  async prepare(pod: PodIdentity, container: string): Promise<void> {
    await mkdir(confinedNames(this.podDirectory(pod), container), { recursive: true });
  }

  async link(pod: PodIdentity, container: { name: string; id: string; logPath: string }): Promise<void> {
    await this.#layout.link(this.#layout.linkOf(pod, container), join(this.podDirectory(pod), container.logPath));
  }

  async removeContainer({ id, labels, logPath }: ContainerStatus): Promise<void> {
    const link = this.#layout.linkOf(podOf(labels), { id, name: labels[labelNames.container] ?? "" });
    const files = logPath.startsWith(`${this.#layout.pods}/`) ? [logPath, rotatedFile(logPath)] : [];
    for (const file of [link, ...files]) await rm(file, { force: true });
  }

  removePod(pod: PodIdentity): Promise<void> {
    return rm(this.podDirectory(pod), { recursive: true, force: true });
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
