// Downloads and decrypts the small files of an archive.
import type { Platform } from "@triarch/platform";
import { ageDecrypter } from "../io/age.ts";
import { readSnapshotKey, unsealed } from "../io/sealed.ts";
import type { Cipher } from "../io/protection.ts";
import type { Catalog, RecoveryFile, Segment } from "../catalog/catalog.ts";
import type { History } from "../catalog/histories.ts";
import { serversInNotice } from "../format/notice.ts";
import { decodeRecoveryFile, type RecoveryContent } from "../format/recovery-file.ts";
import { decodeSegment, type SegmentContent, type SegmentRecord } from "../format/segment.ts";
import type { ArchiveFolder } from "../storage/archive-folder.ts";
import { ArchiveError } from "./errors.ts";

export interface ChangeSource {
  readonly folder: ArchiveFolder;
  /** Of one cluster. */
  readonly catalog: Catalog;
  readonly keyFile: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

export class ArchiveReader {
  readonly #platform: Platform;
  readonly #source: ChangeSource;
  #ageDecrypter: ReturnType<typeof ageDecrypter> | undefined;

  constructor(platform: Platform, source: ChangeSource) {
    this.#platform = platform;
    this.#source = source;
  }

  async segment(segment: Segment): Promise<SegmentRecord[]> {
    return (await this.segmentContent(segment)).records;
  }

  async segmentContent(segment: Segment): Promise<SegmentContent> {
    return decodeSegment(await this.#read(segment.name, segment.cipher), segment);
  }

  async recoveryFile({ name, cipher }: RecoveryFile): Promise<RecoveryContent> {
    return decodeRecoveryFile(name, await this.#read(name, cipher));
  }

  /** The servers that wrote a history; none if that cannot be read. */
  async serversOf({ noticeFile }: History): Promise<string[]> {
    if (noticeFile === undefined) return [];
    return this.#read(noticeFile, undefined).then(serversInNotice, () => []);
  }

  async #read(name: string, cipher: Cipher | undefined): Promise<Uint8Array> {
    const { keyFile, folder, signal } = this.#source;
    signal?.throwIfAborted();
    const content = await folder.readSegment(name);
    if (cipher === undefined) return content;
    if (keyFile === undefined) throw new ArchiveError("needsKey", "the backups are encrypted");
    if (cipher === "age")
      return (await (this.#ageDecrypter ??= ageDecrypter(keyFile, { platform: this.#platform })))(content);
    const read = async (offset: number, length: number) => content.subarray(offset, offset + length);
    const plain = await unsealed(
      { sizeBytes: content.length, read },
      await readSnapshotKey(keyFile, { platform: this.#platform }),
    );
    return plain.read(0, plain.sizeBytes);
  }
}
