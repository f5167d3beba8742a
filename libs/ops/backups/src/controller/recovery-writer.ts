// Keeps a current recovery file beside the series. It is encrypted for the recovery key and for the policy's own keys,
// so that whichever opens the snapshots also yields the newest keys and revocations.
import { isDeepStrictEqual } from "node:util";
import { messageOf } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { withoutReplacedKeys } from "../io/replaced-keys.ts";
import type { Cipher, Protection } from "../io/protection.ts";
import type { StoredFile } from "../catalog/catalog.ts";
import { recoveryFileName } from "../catalog/names.ts";
import { supersededRecoveryFiles } from "../catalog/retention.ts";
import { encodeRecoveryFile, sealingKeyName, type RecoveryContent } from "../format/recovery-file.ts";
import { policyStateOf, snapshotScheduleKey, type RecoveryKeyState } from "../policy/records.ts";
import type { SeriesContext } from "./series.ts";

export class RecoveryWriter {
  readonly #platform: Platform;
  /** Why the last write failed, until one succeeds. */
  error: string | undefined;
  readonly #context: SeriesContext;
  readonly #onWritten: () => void;
  #written: { readonly content: RecoveryContent; readonly files: readonly StoredFile[] } | undefined;
  #writing: Promise<void> | undefined;

  constructor(platform: Platform, context: SeriesContext, onWritten: () => void) {
    this.#platform = platform;
    this.#context = context;
    this.#onWritten = onWritten;
  }

  /** What a destination must have beside the snapshots. Undefined while a server has not written it. */
  get files(): readonly StoredFile[] | undefined {
    const files = this.#written?.files ?? [];
    return files.length === 0 && this.#context.installation?.isServer === true ? undefined : files;
  }

  /** The next file is written even if nothing has changed, so that it is newer than those of an earlier leader. */
  renew(): void {
    this.#written = undefined;
  }

  tick(): void {
    this.#writing ??= this.#sync()
      .then(
        () => (this.error = undefined),
        (error: unknown) => void (this.error = messageOf(error)),
      )
      .finally(() => (this.#writing = undefined));
  }

  /** Writes what has changed since the last tick. */
  async close(): Promise<void> {
    await this.#writing;
    this.tick();
    await this.#writing;
  }

  async #sync(): Promise<void> {
    const { store, clock, directory, series, policyRevision } = this.#context;
    const keys = await this.#context.keys?.read(clock.nowMs());
    // A newer policy may have replaced the keys that this session encrypts for.
    if (keys === undefined || (store.read(snapshotScheduleKey)?.modRevision ?? 0) !== policyRevision) return;
    const content: RecoveryContent = { files: keys.files, ...policyStateOf((key) => store.read(key)) };
    const isPresent = this.#written?.files.every(({ name }) => directory.catalog.has(name)) === true;
    if (isPresent && isDeepStrictEqual(content, this.#written?.content)) return;
    this.#written = { content, files: await this.#write(content, keys.recoveryKey) };
    this.#onWritten();
    await directory.remove(supersededRecoveryFiles(directory.catalog, series));
  }

  async #write(content: RecoveryContent, recoveryKey: RecoveryKeyState | undefined): Promise<StoredFile[]> {
    const { schedule, series, store, clock, directory, transfers } = this.#context;
    const { keyFile } = schedule;
    // The session may have begun before the recovery key was replaced.
    const recipients = new Set(withoutReplacedKeys(schedule.recipients ?? [], recoveryKey));
    if (recoveryKey !== undefined) recipients.add(recoveryKey.recipient);
    const files = new Map(content.files);
    const protections = new Map<Cipher, Protection>();
    if (recipients.size > 0) protections.set("age", { recipients: [...recipients] });
    if (keyFile !== undefined) {
      protections.set("sealed", { keyFile });
      files.set(sealingKeyName, await this.#platform.files.readFile(keyFile));
    }
    // It sorts after every earlier one, whatever the clock says and however far this member is behind.
    const [newest] = directory.catalog.recoveryFiles(series);
    const revision = Math.max(store.revision(), newest?.revision ?? 0);
    const atMs = Math.max(clock.nowMs(), newest?.revision === revision ? newest.atMs + 1 : 0);
    const written: StoredFile[] = [];
    for (const [cipher, protection] of protections) {
      await directory.prepare();
      const name = recoveryFileName({ series, revision, atMs, cipher });
      const encrypted = await transfers.call("encrypt", encodeRecoveryFile(name, { ...content, files }), protection);
      await directory.writeRecoveryFile(name, encrypted);
      written.push({ name, sizeBytes: encrypted.length });
    }
    return written;
  }
}
