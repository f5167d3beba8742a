// Keeps backups from going into a bare mount point. Each member records where its directory was when it was named.
// From then on it does not create the directory again, and uses it only while that disk or share is mounted.
// A server that has joined or been restored since then expects it where the leader had it.
import { dirname } from "node:path";
import { ignoreMissing } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { BackupError } from "../io/errors.ts";
import { backupKeys, type MountRecord } from "../policy/records.ts";
import { isNetworkMount, isWithin, mountOf, readMounts, resolveExisting, type Mount } from "../storage/mounts.ts";
import { leads, type BackupOptions } from "./backup-store.ts";
import type { RecordWriter } from "./record-writer.ts";

const anyLeader = "";

export class DirectoryGuard {
  readonly #platform: Platform;
  /** Whether the directory was on a network file system at the last check. */
  isRemote = false;
  readonly #path: string;
  readonly #options: BackupOptions;
  readonly #records: RecordWriter;
  /** The device and inode that passed the last check. */
  #verified: string | undefined;

  constructor(platform: Platform, path: string, options: BackupOptions, records: RecordWriter) {
    this.#platform = platform;
    this.#path = path;
    this.#options = options;
    this.#records = records;
  }

  /** Cost: one `stat` while the directory stays the same. @throws BackupError if it must not be used */
  async require(): Promise<void> {
    const identity = await identityOf(this.#platform, this.#path);
    if (identity !== undefined && identity === this.#verified) return;
    const mounts = await readMounts(this.#platform);
    const { store, installation } = this.#options;
    const model = this.#path === installation?.directory ? undefined : this.#recordOf(anyLeader);
    const known = this.#recordOf(store.member) ?? model;
    const accept = `run \`triarch snapshot schedule --directory ${this.#path}\``;
    if (known !== undefined && known.mountPoint !== "/" && !mounts.some(({ point }) => point === known.mountPoint))
      throw new BackupError(`${known.mountPoint} is not mounted; mount it, or ${accept} to use the disk that is there`);
    const mountPoint = await this.#mountPoint(mounts);
    if (identity === undefined) {
      if (!(await this.#mayCreate(mountPoint)))
        throw new BackupError(`${this.#path} does not exist; mount its disk, or ${accept} to create it`);
      await this.#platform.files.mkdir(this.#path, { recursive: true, mode: 0o700 });
    }
    this.#record(mountPoint);
    this.#verified = identity;
  }

  /** For a directory that the operator has just named. @returns what the operator should know */
  async accept(): Promise<string[]> {
    const { store, installation } = this.#options;
    const created = await this.#platform.files.mkdir(this.#path, { recursive: true, mode: 0o700 });
    const mountPoint = await this.#mountPoint(await readMounts(this.#platform));
    this.#record(mountPoint);
    if (created === undefined || mountPoint !== "/" || this.#path === installation?.directory) return [];
    return [`created ${created} on ${store.member}'s system disk; if a disk or share belongs there, mount it first`];
  }

  async #mayCreate(mountPoint: string): Promise<boolean> {
    const { store, installation } = this.#options;
    if (this.#path === installation?.directory) return true;
    if (this.#recordOf(store.member) !== undefined) return false;
    if (installation === undefined) return true;
    const model = this.#recordOf(anyLeader);
    return model?.mountPoint === mountPoint && (await identityOf(this.#platform, dirname(this.#path))) !== undefined;
  }

  async #mountPoint(mounts: readonly Mount[]): Promise<string> {
    const mount = mountOf(mounts, await resolveExisting(this.#platform, this.#path));
    this.isRemote = isNetworkMount(mount);
    return isWithin(await resolveExisting(this.#platform, this.#options.store.scratchDir), mount.point)
      ? "/"
      : mount.point;
  }

  #recordOf(member: string): MountRecord | undefined {
    return this.#records.get<MountRecord>(backupKeys.mount(member, this.#path));
  }

  #record(mountPoint: string): void {
    const { store } = this.#options;
    for (const member of leads(store) ? [store.member, anyLeader] : [store.member])
      this.#records.set(backupKeys.mount(member, this.#path), { mountPoint } satisfies MountRecord);
  }
}

async function identityOf(platform: Platform, path: string): Promise<string | undefined> {
  const found = await platform.files.stat(path).catch(ignoreMissing);
  return found && `${found.dev}:${found.ino}`;
}
