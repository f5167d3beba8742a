import { decodeAuthRows, type AuthBucket, type AuthRow } from "@triarch/etcd-auth";
import { AlarmMember } from "@triarch/etcd-proto";
import { decodeLeaseRow, Lessor } from "@triarch/lease";
import { decodeRevisionKey, openMvccStore, type MvccOptions, type MvccStore } from "@triarch/mvcc";
import type { Platform } from "@triarch/platform";
import { metaKeys, openLevelStore, type Bucket, type LevelStore } from "@triarch/store-level";
import type { Logger } from "@triarch/telemetry";
import type { Clock } from "@triarch/base";
import { ReplicatedAuth } from "../auth/replicated-auth.ts";
import { memberIdText } from "../members/member-ids.ts";
import { Membership, memberIdOfKey, memberOfRow, memberRow } from "../members/membership.ts";
import { MemberRemovedError } from "../members/member-removed.ts";
import { indexFilePath, readIndexFile, type IndexFile, type IndexSummary } from "../saved-index/index-file.ts";
import { RowCheck } from "../saved-index/row-check.ts";
import { Alarms } from "./alarms.ts";
import type { ReplicatedState } from "./applier.ts";
import type { MemberDataDir } from "./data-dir.ts";
import type { AppliedPosition } from "./flusher.ts";
import { BackgroundWork } from "./background-work.ts";
import { pause } from "./pause.ts";
import { progressLog } from "./progress-log.ts";

/**
 * A member's database, and the loading of the in-memory state from it.
 *
 * Replacing the database with a received snapshot takes two renames, and a crash may occur between them. The complete
 * new database is first renamed to `ready` and then replaces the old one. `open` finishes a replacement that reached
 * `ready` and discards one that did not.
 */
export class MemberDatabase {
  readonly #platform: Platform;
  /** Throttles all long background reads of the rows. */
  readonly background: BackgroundWork;
  readonly #dir: MemberDataDir;
  readonly #logger: Logger | undefined;
  #level: LevelStore;
  #onDamaged: ((error: Error) => void) | undefined;
  #loadedIndex: IndexSummary | undefined;
  #rowCheck: RowCheck | undefined;
  #isSuspect = false;

  private constructor(platform: Platform, dir: MemberDataDir, level: LevelStore, logger: Logger | undefined) {
    this.#platform = platform;
    this.background = new BackgroundWork({ clock: platform.clock, timers: platform.timers });
    this.#logger = logger;
    this.#dir = dir;
    this.#level = level;
  }

  /** @throws LevelStoreError */
  static async open(platform: Platform, dir: MemberDataDir, logger?: Logger): Promise<MemberDatabase> {
    await platform.files.mkdir(dir.root, { recursive: true, mode: 0o700 });
    await platform.files.rm(dir.incoming, { recursive: true, force: true });
    await finishReplacement(platform, dir);
    return new MemberDatabase(platform, dir, await openLevelStore({ directory: dir.database }, { platform }), logger);
  }

  get level(): LevelStore {
    return this.#level;
  }

  /** The saved index that `load` used, if it used one. */
  get loadedIndex(): IndexSummary | undefined {
    return this.#loadedIndex;
  }

  /** Whether the member has failed, so that its next start must read every row. */
  get isSuspect(): boolean {
    return this.#isSuspect;
  }

  /** Call it when the member fails. A missing row may be the cause, and would be again after a start that skips it. */
  suspect(): void {
    this.#isSuspect = true;
    try {
      this.#platform.files.rmSync(indexFilePath(this.#dir.database), { force: true });
    } catch (error) {
      this.#logger?.warn({ error: String(error) }, "cannot remove the saved key index");
    }
  }

  /** Resolves when the rows that the start has not read are known to be whole. @throws LevelStoreError */
  async checked(): Promise<void> {
    await this.#rowCheck?.passed();
  }

  /** @param onDamaged called when a corrupt row is found from now on; the member must then stop using this database */
  watchForDamage(onDamaged: (error: Error) => void): void {
    this.#onDamaged = onDamaged;
    this.#level.onDamaged = onDamaged;
  }

  /** Opens the empty database into which a received snapshot is written. */
  async openIncoming(): Promise<LevelStore> {
    await this.#platform.files.rm(this.#dir.incoming, { recursive: true, force: true });
    return openLevelStore({ directory: this.#dir.incoming, bulkLoad: true }, { platform: this.#platform });
  }

  /** Replaces this database with the incoming one, which must be complete and closed. */
  async replaceByIncoming(): Promise<void> {
    await this.#platform.files.rename(this.#dir.incoming, this.#dir.ready);
    await this.close();
    await finishReplacement(this.#platform, this.#dir);
    this.#level = await openLevelStore({ directory: this.#dir.database }, { platform: this.#platform });
    this.#level.onDamaged = this.#onDamaged;
    this.#rowCheck = undefined;
  }

  /**
   * Builds the in-memory state. Cost: one pass over all rows, in slices, or over a saved index and the rows after it.
   *
   * @param initial the members to store if the database has none
   * @param joins whether this member is joining, and so may be missing from the stored membership
   * @param usesSavedIndex the caller must then `watchForDamage`, because most rows are checked only later
   * @throws MemberRemovedError
   * @throws Error if the database belongs to a cluster that does not include `memberId`
   */
  async load(
    clock: Clock,
    initial: Membership,
    memberId: bigint,
    { joins = false, usesSavedIndex = false } = {},
  ): Promise<ReplicatedState> {
    const lessor = new Lessor({ clock });
    await this.#restoreLeases(lessor);
    const backend = this.#level.keyRows;
    const saved = usesSavedIndex ? await this.#currentIndexFile() : undefined;
    const mvcc = await this.#openMvcc(saved, {
      backend,
      leases: lessor,
      pause,
      ...this.#compactRevisions(),
      onProgress: this.#indexProgress(),
      beginBackground: () => this.background.begin(),
    });
    const auth = new ReplicatedAuth({ clock, keysOfLease: (id) => lessor.keysOf(id) });
    const state = { mvcc, lessor, alarms: new Alarms(), membership: new Membership(), auth };
    if ((await this.#all("members")).length === 0) await this.#writeMembers(initial);
    await this.#restoreSmall(state);
    if (state.membership.isRemoved(memberId)) throw new MemberRemovedError(this.#dir.database, memberId);
    if (!joins && state.membership.get(memberId) === undefined) {
      const known = state.membership.list().map(({ id, name }) => `${name} (${memberIdText(id)})`);
      throw new Error(
        `${this.#dir.database}: member ${memberIdText(memberId)} is not in this cluster of ${known.join(", ")}; ` +
          "check the cluster token and peer URLs, or choose another data directory",
      );
    }
    return state;
  }

  /** Rebuilds `state` in place after `replaceByIncoming`. Watchers continue from their current revision. */
  async reload(state: ReplicatedState): Promise<void> {
    await this.#restoreLeases(state.lessor);
    await state.mvcc.reload({
      backend: this.#level.keyRows,
      onProgress: this.#indexProgress(),
      ...this.#compactRevisions(),
    });
    await this.#restoreSmall(state);
  }

  position(revision: number): AppliedPosition {
    return { ...this.#level.appliedPosition(), revision };
  }

  async close(): Promise<void> {
    await this.#rowCheck?.close();
    await this.#level.close();
  }

  async #currentIndexFile(): Promise<IndexFile | undefined> {
    const file = await readIndexFile(this.#platform, indexFilePath(this.#dir.database));
    const { scheduledCompactRevision = -1, finishedCompactRevision = -1 } = this.#compactRevisions();
    const isCurrent =
      file?.summary.compactRevision === finishedCompactRevision &&
      scheduledCompactRevision <= finishedCompactRevision &&
      file.summary.appliedIndex <= this.#level.appliedPosition().index;
    return isCurrent ? file : undefined;
  }

  async #openMvcc(saved: IndexFile | undefined, options: MvccOptions): Promise<MvccStore> {
    if (saved === undefined) return openMvccStore(options);
    const { summary, chunks } = saved;
    const mvcc = await openMvccStore({ ...options, savedIndex: { revision: summary.revision, chunks } });
    this.#loadedIndex = summary;
    this.#rowCheck = new RowCheck(this.#platform, this.#level, summary, this.background);
    this.#logger?.info({ revision: summary.revision, rows: summary.count }, "loaded the saved key index");
    return mvcc;
  }

  #indexProgress(): ((bytes: number) => void) | undefined {
    return this.#logger && progressLog(this.#platform, this.#logger, "rebuilding the key index");
  }

  async #restoreLeases(lessor: Lessor): Promise<void> {
    lessor.restore((await this.#all("lease")).map(decodeLeaseRow));
  }

  async #restoreSmall({ alarms, membership, auth }: ReplicatedState): Promise<void> {
    alarms.reset((await this.#all("alarm")).map(({ key }) => AlarmMember.decode(key)));
    membership.clear();
    for (const { key, value } of await this.#all("members")) membership.set(memberOfRow(key, value));
    for (const { key } of await this.#all("members_removed")) membership.remove(memberIdOfKey(key));
    auth.store.restore(decodeAuthRows(await this.#authRows()));
  }

  async #authRows(): Promise<readonly AuthRow[]> {
    const names: readonly AuthBucket[] = ["auth", "authUsers", "authRoles"];
    const rows = await Promise.all(names.map(async (bucket) => ({ bucket, rows: await this.#all(bucket) })));
    return rows.flatMap(({ bucket, rows }) => rows.map((row) => ({ bucket, ...row })));
  }

  async #writeMembers(membership: Membership): Promise<void> {
    await this.#level.write(membership.list().map((member) => ({ bucket: "members", ...memberRow(member) })));
  }

  #compactRevisions(): { readonly scheduledCompactRevision?: number; readonly finishedCompactRevision?: number } {
    const scheduledCompactRevision = this.#metaRevision(metaKeys.scheduledCompactRevision);
    const finishedCompactRevision = this.#metaRevision(metaKeys.finishedCompactRevision);
    return {
      ...(scheduledCompactRevision === undefined ? {} : { scheduledCompactRevision }),
      ...(finishedCompactRevision === undefined ? {} : { finishedCompactRevision }),
    };
  }

  #metaRevision(key: Uint8Array): number | undefined {
    const value = this.#level.getSync("meta", key);
    return value === undefined ? undefined : decodeRevisionKey(value)?.main;
  }

  /** Reads a whole bucket into memory. Use it only for small buckets. */
  async #all(bucket: Bucket): Promise<{ readonly key: Uint8Array; readonly value: Uint8Array }[]> {
    const all = [];
    for await (const rows of this.#level.rows(bucket)) all.push(...rows);
    return all;
  }
}

async function finishReplacement(platform: Platform, dir: MemberDataDir): Promise<void> {
  if (!platform.files.existsSync(dir.ready)) return;
  await platform.files.rm(dir.database, { recursive: true, force: true });
  await platform.files.rename(dir.ready, dir.database);
}
