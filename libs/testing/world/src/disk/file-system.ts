// The disks of one machine, and what the test's operator does to them.
import { dirname } from "node:path";
import { assert } from "@triarch/base";
import type { Simulation } from "../time/simulation.ts";
import { flagsOf } from "./arguments.ts";
import { archive } from "./copy.ts";
import { fail } from "./errors.ts";
import { Directory, GeneratedFile } from "./inode.ts";
import { childOf } from "./lookup.ts";
import { placeOf, Stall } from "./stalls.ts";
import { SystemCalls } from "./system-calls.ts";
import { entriesOf, makeDirectories, remove } from "./trees.ts";
import { Volume, type VolumeType } from "./volume.ts";
import { WriteBackClock } from "./write-back-clock.ts";

const rootCapacityBytes = 100 * 2 ** 30;
const tmpfsCapacityBytes = 2 ** 30;

interface FileSystemOptions {
  readonly simulation: Simulation;
  readonly wallMs: () => number;
}

export class FileSystem {
  readonly rootVolume: Volume;
  readonly #stalls = new Set<Stall>();
  readonly #options: FileSystemOptions & { readonly writeBackClock: WriteBackClock };
  readonly #volumes: Volume[] = [];
  readonly #calls: SystemCalls;

  constructor(options: FileSystemOptions) {
    this.#options = { ...options, writeBackClock: new WriteBackClock(options.simulation.events) };
    this.rootVolume = this.createVolume(rootCapacityBytes);
    this.#calls = new SystemCalls(this.rootVolume.root, "/");
    this.#calls.mkdir("/tmp");
    this.#calls.stat("/tmp").setAttributes({ permissions: 0o1777 });
    this.mount("/proc", this.createVolume(0, "proc"));
    this.mount("/sys", this.createVolume(0, "sysfs"));
    const devices = this.createVolume(0, "devtmpfs");
    devices.root.set("shm", new Directory(devices, 0o755));
    this.mount("/dev", devices);
    for (const path of ["/run", "/dev/shm"]) this.mount(path, this.createVolume(tmpfsCapacityBytes, "tmpfs"));
    const mountsLine = (path: string, volume: Volume): string => `${deviceOf(volume)} ${path} ${volume.type} rw 0 0\n`;
    this.generate("/proc/mounts", () => this.#mountTable(mountsLine));
    this.generate("/proc/self/mounts", () => this.#mountTable(mountsLine));
    this.generate("/proc/self/mountinfo", () => this.#mountTable(mountInfoLine));
  }

  get stalls(): ReadonlySet<Stall> {
    return this.#stalls;
  }

  /**
   * Every call on a disk at or below `path` waits. It outlasts a power cut, and does not affect this class's methods.
   * @returns the function that ends it
   */
  stall(path = "/"): () => void {
    const stall = new Stall(placeOf(this.#calls, path).realPath);
    const clock = path === "/" ? this.#options.writeBackClock : undefined;
    this.#stalls.add(stall);
    clock?.pause();
    return () => {
      if (!this.#stalls.delete(stall)) return;
      clock?.resume();
      stall.end();
    };
  }

  createVolume(capacityBytes: number, type: VolumeType = "ext4"): Volume {
    const volume = new Volume({ ...this.#options, dev: this.#volumes.length + 1, type, capacityBytes });
    this.#volumes.push(volume);
    return volume;
  }

  mount(path: string, volume: Volume): void {
    makeDirectories(this.#calls, path);
    const point = this.#calls.directory(path, "mount");
    assert(point !== this.rootVolume.root && point.volume !== volume, "a volume covers neither the root nor itself");
    point.volume.commit();
    point.mounted = volume;
  }

  /** Lazy: open files keep working. What was not synced stays exposed to a power cut. */
  unmount(path: string): void {
    const call = { syscall: "umount", path };
    const { parent, name, inode } = this.#calls.find(path, "follow", call);
    let point = parent.entries.get(name);
    while (point instanceof Directory && point.mounted?.root !== inode) point = point.mounted?.root;
    if (!(point instanceof Directory)) fail("EINVAL", call);
    point.mounted = undefined;
  }

  /** Adds a read-only file whose content is computed at each open, or removes it. */
  generate(path: string, content: (() => string) | undefined): void {
    setGenerated(this.rootVolume.root, path.split("/").slice(1), content);
  }

  /** Calls `listener` after each write to the file, as the kernel acts on one of its own. */
  onWrite(path: string, listener: () => void): void {
    this.#calls.stat(path).watchers.add(listener);
  }

  /** Call it after all tasks have ended. Mounts and generated files stay. */
  powerCut(): void {
    for (const volume of this.#volumes) volume.powerCut();
  }

  syncAll(): void {
    for (const volume of this.#volumes) volume.syncAll();
  }

  readText(path: string): string {
    using file = this.#calls.open(path, flagsOf("r"));
    return file.readToEnd().toString();
  }

  writeText(path: string, content: string, mode?: number): void {
    makeDirectories(this.#calls, dirname(path));
    using file = this.#calls.open(path, flagsOf("w"));
    if (mode !== undefined) file.inode.setAttributes({ permissions: mode });
    file.writeAll(Buffer.from(content));
    file.sync();
  }

  /** `rm -rf`, which empties a mount point and then fails with EBUSY. */
  remove(path: string): void {
    try {
      remove(this.#calls, path, { recursive: true, force: true });
    } finally {
      for (const volume of this.#volumes) volume.commit();
    }
  }

  /** `target` names the copy itself. Its parents are created. */
  copyTo(path: string, other: FileSystem, target: string): void {
    makeDirectories(other.#calls, dirname(target));
    archive({ calls: this.#calls, path }, { calls: other.#calls, path: target });
  }

  list(path: string): string[] {
    return this.#calls.directory(path).names();
  }

  /** It is derived from the tree, because a mount moves with a renamed parent. */
  #mountTable(lineOf: (path: string, volume: Volume, parent: Volume) => string): string {
    let table = lineOf("/", this.rootVolume, this.rootVolume);
    for (const [path, inode] of entriesOf(this.rootVolume.root, true, "/")) {
      if (inode === inode.volume.root)
        table += lineOf(escaped(path), inode.volume, this.#calls.stat(dirname(path)).volume);
    }
    return table;
  }
}

/** Generated files and their implied parents are not journalled. */
function setGenerated(directory: Directory, [name = "", ...rest]: string[], content: (() => string) | undefined): void {
  let child = childOf(directory, name);
  if (rest.length === 0) {
    assert(child === undefined || child instanceof GeneratedFile, "a generated file replaces no stored one");
    directory.set(name, content === undefined ? undefined : new GeneratedFile(directory.volume, content));
    return;
  }
  if (child === undefined) {
    child = Object.assign(new Directory(directory.volume, 0o555), { isImplied: true });
    directory.set(name, child);
  }
  assert(child instanceof Directory, "the parents of a generated file are directories");
  setGenerated(child, rest, content);
  if (child.isImplied && child.entries.size === 0 && child.mounted === undefined) directory.set(name, undefined);
}

function mountInfoLine(path: string, volume: Volume, parent: Volume): string {
  const { dev, type } = volume;
  return `${dev + 1} ${parent.dev + 1} 0:${dev} / ${path} rw shared:${dev + 1} - ${type} ${deviceOf(volume)} rw\n`;
}

function deviceOf(volume: Volume): string {
  return volume.type === "ext4" ? `/dev/vd${volume.dev}` : volume.type;
}

function escaped(path: string): string {
  return path.replaceAll(/[ \t\n\\]/g, (character) => `\\${character.charCodeAt(0).toString(8).padStart(3, "0")}`);
}
