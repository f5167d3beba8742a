// The log files that the runtime writes for a node's containers, and their rotation.
import { mkdir, rename, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { confinedNames } from "@triarch/base";
import { defaultLogLimits, LogLayout, type LogLimits, type PodIdentity, rotatedFile, rotatedLogs } from "@triarch/cri";
import { systemPlatform } from "@triarch/platform";
import { labelNames, podOf } from "../labels.ts";
import type { ContainerStatus } from "../records.ts";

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
    const files = logPath.startsWith(`${this.#layout.pods}/`) ? await logFilesOf(logPath) : [];
    for (const file of [link, ...files]) await rm(file, { force: true });
  }

  removePod(pod: PodIdentity): Promise<void> {
    return rm(this.podDirectory(pod), { recursive: true, force: true });
  }
}

/** Oldest first. The current file is always named. */
export async function logFilesOf(logPath: string): Promise<readonly string[]> {
  return [...(await rotatedLogs(logPath, { platform: systemPlatform })).map(({ path }) => path), logPath];
}

/** Rotates a running container's log if it is full. @param reopen makes the runtime write to a new file */
export async function rotateLog(
  logPath: string,
  reopen: () => Promise<unknown>,
  { fileBytesMax, filesMax }: LogLimits = defaultLogLimits,
): Promise<void> {
  const size = await sizeOf(logPath);
  // The file is missing if a kubelet exited between the two steps.
  if (size === undefined) return void (await reopen());
  if (size < fileBytesMax) return;
  await makeRoom(logPath, filesMax);
  await rename(logPath, rotatedFile(logPath));
  await reopen().catch(async (error: unknown) => {
    if ((await sizeOf(logPath)) === undefined) await rename(rotatedFile(logPath), logPath);
    throw error;
  });
}

/** Frees the name LOG.1. If a rotation that was undone has left it free, nothing moves, so failures lose no further file. */
async function makeRoom(logPath: string, filesMax: number): Promise<void> {
  const older = await rotatedLogs(logPath, { platform: systemPlatform });
  const step = older.at(-1)?.generation === 1 ? 1 : 0;
  for (const { path, generation } of older) {
    if (generation + step >= filesMax) await rm(path, { force: true });
    else if (step > 0) await rename(path, `${logPath}.${generation + step}`);
  }
}

async function sizeOf(file: string): Promise<number | undefined> {
  return (await stat(file).catch(() => undefined))?.size;
}
