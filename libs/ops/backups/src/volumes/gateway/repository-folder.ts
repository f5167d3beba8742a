// One repository's folder, as one listing of its top level shows it.
import { Readable } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import { isDeepStrictEqual } from "node:util";
import { parseVolumeShape, type CopyCommit, type VolumeShape } from "@triarch/apimachinery";
import { ageEncrypter } from "../../io/age.ts";
import { BackupError } from "../../io/errors.ts";
import { copiesIn, copyName, fileNames, objectName, prefixes, savedCopyOf, valuesIn, type Copy } from "../names.ts";
import { rejection, type Keys, type NewRepository } from "../orders.ts";
import { derivedPassword, recipientsDigest } from "../passwords.ts";
import { commitDelayMsMax, commitsPerDayMax, mayCommit } from "../retention.ts";
import { markerContent, type Objects } from "./objects.ts";

type Identity = Readonly<Record<"clusterId" | "repository", string>>;

export class RepositoryFolder {
  readonly objects: Objects;
  readonly repository: string;
  readonly names: readonly string[];
  readonly #identity: Identity;

  private constructor(objects: Objects, identity: Identity, names: readonly string[]) {
    this.objects = objects;
    this.repository = identity.repository;
    this.names = names;
    this.#identity = identity;
  }

  /** Cost: one request for each 1,000 copies. */
  static async read(objects: Objects, identity: Identity): Promise<RepositoryFolder> {
    const listing = await objects.list(`${identity.repository}/`, "flat");
    const names = listing.objects.map(({ name }) => name);
    return new RepositoryFolder(objects, identity, names);
  }

  /** `config` is written last. */
  get exists(): boolean {
    return this.names.includes(fileNames.config);
  }

  get copies(): Copy[] {
    return copiesIn(this.names);
  }

  async password(keys: Keys): Promise<string> {
    const derived = derivedPassword(keys, valuesIn(this.names, prefixes.key), this.#identity);
    if (derived !== undefined) return derived;
    const stored = await this.#readText(fileNames.plainPassword);
    if (stored !== undefined) return stored.trim();
    throw new BackupError(
      `this server's keyring lacks the key of the repository ${this.repository}; restore the cluster with the newest recovery files, or open the repository with age and restic`,
    );
  }

  /**
   * restic trusts its index, so a save into a repository whose folders were deleted would succeed and hold no files.
   * Single packs that are missing are left to the restore drill.
   *
   * @returns the copies whose snapshots exist. Undefined: nothing was left, and the repository must be created again.
   * @throws BackupError if a part is left, which may be of use once the rest is put back
   */
  async checkBeforeSave(): Promise<Copy[] | undefined> {
    const { copies } = this;
    const lost: string[] = [];
    for (const name of ["keys/", "index/", "data/"]) if (!(await this.#hasFiles(name))) lost.push(name);
    if (copies.length === 0 && !lost.includes("keys/")) return copies;
    const { objects } = await this.objects.list(this.#pathOf("snapshots/"), "flat");
    const snapshots = new Set(objects.map(({ name }) => name));
    if (lost.length === 0) return copies.filter(({ snapshot }) => snapshots.has(snapshot));
    const isEmpty = snapshots.size === 0 && lost.includes("index/") && lost.includes("data/");
    if (isEmpty && (await this.remove(fileNames.config))) return undefined;
    throw new BackupError(
      `the repository ${this.repository} has lost the files in ${lost.join(", ")}; put them back, or remove the whole folder`,
    );
  }

  /** Stores the password for the current recipients, unless it is. */
  async seal(keys: Keys): Promise<void> {
    if (!this.names.includes(prefixes.recipients + recipientsDigest(keys)) || !this.#hasPasswordFile(keys))
      await this.#writePassword(keys, await this.password(keys));
  }

  async create(keys: Keys, { keyName, files }: NewRepository): Promise<void> {
    if (this.exists) return;
    const password = derivedPassword(keys, [keyName], this.#identity);
    if (password === undefined) throw new BackupError("this server has not received the volume key yet");
    const present = (await this.objects.list(this.#pathOf(""), "recursive")).objects.map(({ name }) => name);
    if (present.includes(fileNames.config)) return;
    if (present.some((name) => /^(data|index|snapshots)\//.test(name)))
      throw new BackupError(
        `the repository ${this.repository} has lost its file config; put that back, or remove the whole folder`,
      );
    // An earlier attempt may have left another key, which restic would try first.
    const wanted = [prefixes.key + keyName, ...Object.keys(files)];
    for (const name of present)
      if (/^(keys\/|key-|copy-)/.test(name) && !wanted.includes(name)) await this.remove(name);
    await this.mark(prefixes.key + keyName);
    await this.#writePassword(keys, password);
    const isLast = (name: string): number => Number(name === fileNames.config);
    for (const [name, content] of Object.entries(files).sort(([left], [right]) => isLast(left) - isLast(right)))
      await this.objects.write(this.#pathOf(name), Buffer.from(content, "base64"));
  }

  /** @returns the newest copy. @throws StatusError 409 | 429 */
  async commit(commit: CopyCommit, nowMs: number): Promise<Copy> {
    const { copies } = this;
    const [newest] = copies;
    if (newest !== undefined && copies.some(({ snapshot }) => snapshot === commit.snapshot)) return newest;
    if (!mayCommit(copies, nowMs))
      throw rejection(429, `${this.repository} has got ${commitsPerDayMax} copies within a day; save it less often`);
    const snapshot = await this.objects.stat(this.#pathOf(objectName("snapshots", commit.snapshot)));
    if (!this.exists || snapshot === undefined || nowMs - snapshot.modifiedAtMs > commitDelayMsMax)
      throw rejection(409, `${this.repository} has no recent snapshot ${commit.snapshot}; save the volume again`);
    // It sorts after every earlier one, whatever this server's clock says.
    const copy = { ...savedCopyOf(commit), receivedAtMs: Math.max(nowMs, (newest?.receivedAtMs ?? 0) + 1) };
    await this.mark(copyName(copy));
    return copy;
  }

  async shape(): Promise<VolumeShape | undefined> {
    return parseVolumeShape(await this.#readText(fileNames.shape));
  }

  async recordShape(shape: VolumeShape): Promise<void> {
    if (isDeepStrictEqual(await this.shape(), shape)) return;
    await this.objects.write(this.#pathOf(fileNames.shape), Buffer.from(`${JSON.stringify(shape)}\n`));
  }

  mark(name: string): Promise<void> {
    return this.objects.write(this.#pathOf(name), markerContent);
  }

  /** @returns false if the bucket denies it */
  remove(name: string): Promise<boolean> {
    return this.objects.remove(this.#pathOf(name));
  }

  /** It stops at the first file, because a whole listing of `data/` can take many requests. */
  async #hasFiles(folder: string): Promise<boolean> {
    const { objects, folders } = await this.objects.list(this.#pathOf(folder), "flat");
    if (objects.length > 0) return true;
    for (const name of folders) if (await this.#hasFiles(`${folder}${name}/`)) return true;
    return false;
  }

  async #readText(name: string): Promise<string | undefined> {
    const stored = this.names.includes(name) ? await this.objects.read(this.#pathOf(name)) : undefined;
    return stored && text(stored.chunks);
  }

  #hasPasswordFile({ recipients, isPlain }: Keys): boolean {
    if (recipients.length > 0) return this.names.includes(fileNames.sealedPassword);
    return !isPlain || this.names.includes(fileNames.plainPassword);
  }

  /** The marker comes last, and that of other recipients goes first, so that an interruption leaves no wrong one. */
  async #writePassword(keys: Keys, password: string): Promise<void> {
    const [line, marker] = [Buffer.from(`${password}\n`), prefixes.recipients + recipientsDigest(keys)];
    for (const name of this.names) if (name.startsWith(prefixes.recipients) && name !== marker) await this.remove(name);
    if (keys.recipients.length > 0) {
      const encrypted = (await ageEncrypter(keys.recipients))(Readable.from([line]));
      await this.objects.write(this.#pathOf(fileNames.sealedPassword), await buffer(encrypted));
    }
    // Without the key in the keyring, the servers would have no other way to the password.
    const isDerived = derivedPassword(keys, valuesIn(this.names, prefixes.key), this.#identity) !== undefined;
    if (keys.isPlain) await this.objects.write(this.#pathOf(fileNames.plainPassword), line);
    else if (isDerived && this.names.includes(fileNames.plainPassword)) await this.remove(fileNames.plainPassword);
    await this.mark(marker);
  }

  #pathOf(name: string): string {
    return `${this.repository}/${name}`;
  }
}
