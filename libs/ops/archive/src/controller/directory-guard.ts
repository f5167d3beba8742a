// Keeps backups from going into a bare mount point. Each member records where its directory was when it first used it.
// From then on it does not create the directory again, and uses it only while that disk or share is mounted.
import { mkdir, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { BackupError } from "@triarch/backup";
import { backupKeys, lastSnapshotKey, type LastSnapshot, type MountRecord } from "../policy/records.ts";
import { ignoreMissing } from "../storage/archive-folder.ts";
import { isNetworkMount, isWithin, mountOf, readMounts, resolveExisting, type Mount } from "../storage/mounts.ts";
import type { BackupOptions } from "./backup-store.ts";
import type { RecordWriter } from "./record-writer.ts";

export class DirectoryGuard {
  /** Whether the directory was on a network file system at the last check. */
  isRemote = false;
  readonly #path: string;
  readonly #options: BackupOptions;
  readonly #records: RecordWriter;
  /** The device and inode that passed the last check. */
  #verified: string | undefined;

  constructor(path: string, options: BackupOptions, records: RecordWriter) {
    this.#path = path;
    this.#options = options;
    this.#records = records;
  }

  /** Cost: one `stat` while the directory stays the same. @throws BackupError if it must not be used */
  async require(): Promise<void> {
    const identity = await identityOf(this.#path);
    if (identity !== undefined && identity === this.#verified) return;
    const mounts = await readMounts();
    const known = this.#recordOf(this.#options.store.member);
    const accept = `run \`triarch snapshot schedule --directory ${this.#path}\``;
    if (known !== undefined && known.mountPoint !== "/" && !mounts.some(({ point }) => point === known.mountPoint))
      throw new BackupError(`${known.mountPoint} is not mounted; mount it, or ${accept} to use the disk that is there`);
    const mountPoint = await this.#mountPoint(mounts);
    if (identity === undefined) {
      if (!(await this.#mayCreate(mountPoint)))
        throw new BackupError(`${this.#path} does not exist; mount its disk, or ${accept} to create it`);
      await mkdir(this.#path, { recursive: true, mode: 0o700 });
    }
    this.#record(mountPoint);
    this.#verified = identity;
  }

  /** For a directory that the operator has just named. @returns what the operator should know */
  async accept(): Promise<string[]> {
    const { store, installation } = this.#options;
    const created = await mkdir(this.#path, { recursive: true, mode: 0o700 });
    const mountPoint = await this.#mountPoint(await readMounts());
    // The record of another directory stays until the policy has been accepted.
    if (this.#recordOf(store.member) !== undefined) this.#record(mountPoint);
    if (created === undefined || mountPoint !== "/" || this.#path === installation?.directory) return [];
    return [`created ${created} on ${store.member}'s system disk; if a disk or share belongs there, mount it first`];
  }

  /** A server that has joined creates it only where the member of the last snapshot had it. */
  async #mayCreate(mountPoint: string): Promise<boolean> {
    const { store, installation } = this.#options;
    if (this.#path === installation?.directory) return true;
    if (this.#recordOf(store.member) !== undefined) return false;
    if (installation === undefined) return true;
    const model = this.#recordOf(this.#records.get<LastSnapshot>(lastSnapshotKey)?.member ?? "");
    return model?.mountPoint === mountPoint && (await identityOf(dirname(this.#path))) !== undefined;
  }

  async #mountPoint(mounts: readonly Mount[]): Promise<string> {
    const mount = mountOf(mounts, await resolveExisting(this.#path));
    this.isRemote = isNetworkMount(mount);
    return isWithin(await resolveExisting(this.#options.store.scratchDir), mount.point) ? "/" : mount.point;
  }

  #recordOf(member: string): MountRecord | undefined {
    const record = this.#records.get<MountRecord>(backupKeys.mount(member));
    return record?.directory === this.#path ? record : undefined;
  }

  #record(mountPoint: string): void {
    const record: MountRecord = { directory: this.#path, mountPoint };
    this.#records.set(backupKeys.mount(this.#options.store.member), record);
  }
}

async function identityOf(path: string): Promise<string | undefined> {
  const found = await stat(path).catch(ignoreMissing);
  return found && `${found.dev}:${found.ino}`;
}
