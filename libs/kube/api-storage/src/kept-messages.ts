// Caches the protobuf messages of objects across all resources, in order of creation. They are packed into blocks of
// one size, because freeing thousands of small arrays would fragment the process's memory. Superseded versions
// stay in their blocks, so the bound follows the size of the current objects. Above it, the oldest block is evicted, and
// its messages are encoded again on demand.

const keptMessageBytesMax = 64 * 1024 * 1024;
const keptMessageBytesMin = 2 * 1024 * 1024;
const defaultBlockBytes = 256 * 1024;

/** The object holds this handle, so that the cache keeps no object alive. */
export interface KeptMessage {
  /** Undefined after eviction. */
  bytes: Uint8Array | undefined;
}

interface Block {
  readonly memory: Uint8Array;
  usedBytes: number;
  readonly messages: KeptMessage[];
}

export class KeptMessages {
  readonly #liveBytes: () => number;
  readonly #bytesMax: number;
  readonly #blockBytes: number;
  readonly #blocks: Block[] = [];
  #sizeBytes = 0;

  /** @param options.liveBytes the size of all current objects as JSON */
  constructor(options: { readonly liveBytes: () => number; readonly bytesMax?: number; readonly blockBytes?: number }) {
    this.#liveBytes = options.liveBytes;
    this.#bytesMax = options.bytesMax ?? keptMessageBytesMax;
    this.#blockBytes = options.blockBytes ?? defaultBlockBytes;
  }

  /** The total size of all blocks. It is at most `bytesMax`, or the size of a single larger block. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Copies `message`. */
  keep(message: Uint8Array): KeptMessage & { bytes: Uint8Array } {
    const block = this.#blockFor(message.length);
    const end = block.usedBytes + message.length;
    block.memory.set(message, block.usedBytes);
    const kept = { bytes: block.memory.subarray(block.usedBytes, end) };
    block.usedBytes = end;
    block.messages.push(kept);
    return kept;
  }

  /** Evicts what exceeds the bound, which is lower after objects have been deleted. */
  trim(): void {
    if (this.#sizeBytes <= Math.min(keptMessageBytesMin, this.#bytesMax)) return;
    const bytesMax = Math.min(Math.max(2 * this.#liveBytes(), keptMessageBytesMin), this.#bytesMax);
    while (this.#sizeBytes > bytesMax && this.#blocks.length > 0) this.#evictOldest();
  }

  #blockFor(sizeBytes: number): Block {
    const last = this.#blocks.at(-1);
    if (last !== undefined && last.usedBytes + sizeBytes <= last.memory.length) return last;
    const memory = new Uint8Array(Math.max(this.#blockBytes, sizeBytes));
    this.#sizeBytes += memory.length;
    this.trim();
    const block: Block = { memory, usedBytes: 0, messages: [] };
    this.#blocks.push(block);
    return block;
  }

  #evictOldest(): void {
    const oldest = this.#blocks.shift();
    if (oldest === undefined) return;
    this.#sizeBytes -= oldest.memory.length;
    for (const message of oldest.messages) message.bytes = undefined;
  }
}
