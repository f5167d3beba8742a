import { decodeAuthRows, type AuthBucket, type AuthRow } from "@triarch/etcd-auth";
import { AlarmMember } from "@triarch/etcd-proto";
import { decodeLeaseRow, Lessor } from "@triarch/lease";
import { decodeRevisionKey, openMvccStore } from "@triarch/mvcc";
import type { Platform } from "@triarch/platform";
import { metaKeys, openLevelStore, type Bucket, type LevelStore } from "@triarch/store-level";
import type { Logger } from "@triarch/telemetry";
import type { Clock } from "@triarch/base";
import { ReplicatedAuth } from "../auth/replicated-auth.ts";
import { memberIdText } from "../members/member-ids.ts";
import { Membership, memberIdOfKey, memberOfRow, memberRow } from "../members/membership.ts";
import { MemberRemovedError } from "../members/member-removed.ts";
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
    await this.#level.close();
    await finishReplacement(this.#platform, this.#dir);
    this.#level = await openLevelStore({ directory: this.#dir.database }, { platform: this.#platform });
    this.#level.onDamaged = this.#onDamaged;
  }

  /**
   * Builds the in-memory state. Cost: one pass over all rows, in slices.
   *
   * @param initial the members to store if the database has none
   * @param joins whether this member is joining, and so may be missing from the stored membership
   * @throws MemberRemovedError
   * @throws Error if the database belongs to a cluster that does not include `memberId`
   */
  async load(clock: Clock, initial: Membership, memberId: bigint, joins = false): Promise<ReplicatedState> {
    const lessor = new Lessor({ clock });
    await this.#restoreLeases(lessor);
    const backend = this.#level.keyRows;
    const mvcc = await openMvccStore({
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
    await this.#level.close();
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
