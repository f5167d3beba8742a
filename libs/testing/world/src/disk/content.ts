// The bytes of one file, in pages. A page of zeroes is absent. The first change of a page after a sync saves that page,
// so neither a write nor a sync costs more than the pages that were written.
import type { Rng } from "@triarch/base";

export const pageBytes = 4096;
/** The kernel writes back what has been dirty for this long. */
export const writeBackMs = 30_000;
const zeroPage = Buffer.alloc(pageBytes);

interface Unsynced {
  readonly sinceMs: number;
  readonly syncedSizeBytes: number;
  readonly syncedPages: Map<number, Buffer | undefined>;
  /** The least size since the sync. Whatever follows it was appended. */
  sizeBytesMin: number;
  /** The range that holds all changes. */
  start: number;
  end: number;
}

export class Content {
  sizeBytes = 0;
  readonly #pages = new Map<number, Buffer>();
  readonly #time: { readonly nowMs: number };
  #unsynced: Unsynced | undefined;

  constructor(time: { readonly nowMs: number }) {
    this.#time = time;
  }

  /** @returns how many bytes were read */
  read(into: Uint8Array, position: number): number {
    const length = Math.max(0, Math.min(into.length, this.sizeBytes - position));
    forEachPage(position, length, (index, offset, done, count) => {
      (this.#pages.get(index) ?? zeroPage).copy(into, done, offset, offset + count);
    });
    return length;
  }

  write(bytes: Uint8Array, position: number): void {
    const unsynced = this.#markChanged(position, position + bytes.length);
    forEachPage(position, bytes.length, (index, offset, done, count) => {
      const piece = bytes.subarray(done, done + count);
      let page = this.#pages.get(index);
      if (page === undefined && zeroPage.compare(piece, 0, count, 0, count) === 0) return;
      if (position + done < unsynced.syncedSizeBytes) this.#save(index, unsynced);
      if (page === undefined) this.#pages.set(index, (page = Buffer.alloc(pageBytes)));
      page.set(piece, offset);
    });
    this.sizeBytes = Math.max(this.sizeBytes, position + bytes.length);
  }

  truncate(sizeBytes: number): void {
    const unsynced = this.#markChanged(Math.min(sizeBytes, this.sizeBytes), sizeBytes);
    unsynced.sizeBytesMin = Math.min(unsynced.sizeBytesMin, sizeBytes);
    for (const index of this.#pages.keys()) {
      if ((index + 1) * pageBytes > sizeBytes) this.#save(index, unsynced);
    }
    this.#resize(sizeBytes);
  }

  sync(): void {
    this.#unsynced = undefined;
  }

  /** Keeps all unsynced changes, none, or those before an offset. Only appended data tears inside a page. */
  powerCut(rng: Rng): void {
    const unsynced = this.#afterWriteBack();
    this.sync();
    if (unsynced === undefined) return;
    const outcome = rng.int(3);
    if (outcome === 0) return;
    const tear = outcome === 1 ? 0 : unsynced.start + rng.int(unsynced.end - unsynced.start + 1);
    for (const [index, page] of unsynced.syncedPages) {
      if (index * pageBytes < tear) continue;
      if (page === undefined) this.#pages.delete(index);
      else this.#pages.set(index, page);
    }
    const tornSizeBytes = Math.min(this.sizeBytes, Math.max(unsynced.sizeBytesMin, tear));
    this.#resize(outcome === 1 ? unsynced.syncedSizeBytes : tornSizeBytes);
  }

  #afterWriteBack(): Unsynced | undefined {
    if (this.#unsynced !== undefined && this.#time.nowMs - this.#unsynced.sinceMs >= writeBackMs) this.sync();
    return this.#unsynced;
  }

  #markChanged(start: number, end: number): Unsynced {
    const unsynced = this.#afterWriteBack() ?? {
      sinceMs: this.#time.nowMs,
      syncedSizeBytes: this.sizeBytes,
      syncedPages: new Map(),
      sizeBytesMin: this.sizeBytes,
      start,
      end,
    };
    unsynced.start = Math.min(unsynced.start, start);
    unsynced.end = Math.max(unsynced.end, end);
    this.#unsynced = unsynced;
    return unsynced;
  }

  #save(index: number, { syncedPages, syncedSizeBytes }: Unsynced): void {
    if (index * pageBytes >= syncedSizeBytes || syncedPages.has(index)) return;
    const page = this.#pages.get(index);
    syncedPages.set(index, page === undefined ? undefined : Buffer.from(page));
  }

  #resize(sizeBytes: number): void {
    for (const [index, page] of this.#pages) {
      if (index * pageBytes >= sizeBytes) this.#pages.delete(index);
      else if ((index + 1) * pageBytes > sizeBytes) page.fill(0, sizeBytes % pageBytes);
    }
    this.sizeBytes = sizeBytes;
  }
}

function forEachPage(
  position: number,
  length: number,
  visit: (index: number, offset: number, done: number, count: number) => void,
): void {
  for (let done = 0; done < length;) {
    const offset = (position + done) % pageBytes;
    const count = Math.min(pageBytes - offset, length - done);
    visit(Math.floor((position + done) / pageBytes), offset, done, count);
    done += count;
  }
}
