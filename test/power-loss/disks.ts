/**
 * Simulates power loss on the members' disks. Each member has an ext4 image. The image file holds only what that file
 * system wrote to its device, so its page cache is what a power cut loses.
 *
 * The images are stored on an outer ext4, itself an image. Freezing the outer file system blocks all writes to the
 * images at one instant without flushing the inner caches, so the copies are consistent with each other. They are
 * copied to a second outer file system, from which the members restart. Mounting replays the journal, as after a real
 * power cut.
 *
 * This needs root and a private mount namespace. When the last process in the namespace exits, for whatever reason, the
 * kernel unmounts everything and frees the loop devices.
 */
import { mkdir, rm, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { hasCommand, runCommand, tryCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";

const imageBytes = 256 * 1024 * 1024;
const outerBytes = 1024 * 1024 * 1024;
/** `e2fsck` exit codes up to this mean that the file system was clean, or was repaired as a mount would repair it. */
const fsckCodeMax = 1;

/**
 * This script runs in its own session, so that it thaws the file system even if the test is killed. A file system that
 * stays frozen would keep its loop device forever.
 */
const copyFrozen = `trap 'fsfreeze --unfreeze "$1"' EXIT
fsfreeze --freeze "$1" || exit 1
for image in "$1"/*.img; do cp --sparse=always "$image" "$2/" || exit 1; done`;

/** @returns why the power-loss test cannot run here; false if it can */
export async function needsLoopDisks(): Promise<string | false> {
  if (process.platform !== "linux") return `loop devices need Linux, this is ${process.platform}`;
  if (process.getuid?.() !== 0) return "loop devices need root";
  for (const name of ["mkfs.ext4", "e2fsck", "losetup", "fsfreeze", "unshare", "setsid"]) {
    if (!(await hasCommand(name, { platform }))) return `there is no ${name}`;
  }
  const probe = await tryCommand("unshare", ["--mount", "losetup", "--find"], { platform });
  return probe.exitCode === 0 ? false : `no loop device can be had: ${probe.stderr.trim()}`;
}

export class Disks {
  /** Where each member's disk is mounted. */
  readonly mountPoints: readonly string[];
  readonly #folder: string;
  #current: "a" | "b" = "a";

  private constructor(folder: string, count: number) {
    this.#folder = folder;
    this.mountPoints = Array.from({ length: count }, (_, i) => join(folder, `m${i + 1}`));
  }

  /** @param folder exists and is empty */
  static async create(folder: string, count: number): Promise<Disks> {
    const disks = new Disks(folder, count);
    for (const name of ["a", "b"]) {
      await makeFileSystem(join(folder, `${name}.outer`), outerBytes);
      await mkdir(join(folder, name));
      await runCommand("mount", ["-o", "loop", join(folder, `${name}.outer`), join(folder, name)], { platform });
    }
    for (const path of disks.mountPoints) await mkdir(path);
    return disks;
  }

  /** Replaces the disks with new, empty file systems and mounts them. */
  async format(): Promise<void> {
    await this.#unmount();
    for (const image of this.#images(this.#current)) {
      await rm(image, { force: true });
      await makeFileSystem(image, imageBytes);
    }
    await this.#mount();
  }

  /** Nothing that the members write after this reaches the disks that they restart from. */
  async cutPower(): Promise<void> {
    for (const image of this.#images(this.#other)) await rm(image, { force: true });
    const folders = [join(this.#folder, this.#current), join(this.#folder, this.#other)];
    await runCommand("setsid", ["--wait", "sh", "-c", copyFrozen, "sh", ...folders], { platform });
  }

  /** Mounts the copies made by `cutPower`. Call it when no process uses the disks any more. */
  async restorePower(): Promise<void> {
    await this.#unmount();
    this.#current = this.#other;
    for (const image of this.#images(this.#current)) {
      // If the copy were not atomic, this would find damage that the journal cannot explain.
      const { exitCode, stdout } = await tryCommand("e2fsck", ["-p", "-f", image], { platform });
      if (exitCode > fsckCodeMax) throw new Error(`${image} is not what a power cut leaves: ${stdout}`);
    }
    await this.#mount();
  }

  async close(): Promise<void> {
    await this.#unmount();
    for (const name of ["a", "b"]) await tryCommand("umount", [join(this.#folder, name)], { platform });
  }

  get #other(): "a" | "b" {
    return this.#current === "a" ? "b" : "a";
  }

  async #mount(): Promise<void> {
    const images = this.#images(this.#current);
    for (const [i, path] of this.mountPoints.entries()) {
      await runCommand("mount", ["-o", "loop", images[i] as string, path], { platform });
    }
  }

  async #unmount(): Promise<void> {
    for (const path of this.mountPoints) await tryCommand("umount", [path], { platform });
  }

  #images(outer: "a" | "b"): string[] {
    return this.mountPoints.map((_, i) => join(this.#folder, outer, `m${i + 1}.img`));
  }
}

async function makeFileSystem(image: string, sizeBytes: number): Promise<void> {
  await writeFile(image, "");
  await truncate(image, sizeBytes);
  await runCommand("mkfs.ext4", ["-q", "-F", "-m", "0", image], { platform });
}
