// Encodes a list in parts. Apart from the cache, only one item and one part are in memory at a time, whatever the length
// of the list and the size of its items. Other requests run between two items.
import { listItemStart, protobufList } from "@triarch/api";
import { exactJson, type JsonObject } from "@triarch/apimachinery";
import { utf8 } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { pauseWhenDue } from "../request/pause.ts";
import { awaited, type BodyPart } from "../request/response.ts";
import type { Encoding } from "./accept.ts";
import { joined, listPartBytes } from "./part-buffers.ts";
import { yamlText } from "./yaml-text.ts";

/** The number of items measured before yielding to other requests. */
const itemsPerPause = 100;
/** Protobuf needs the total length first. Beyond this, an item that was encoded to measure it is encoded again later. */
const keptBytesMax = 4 * 1024 * 1024;

export interface ListShape<Item> {
  /** kind, apiVersion, metadata, columnDefinitions. */
  readonly head: JsonObject;
  readonly field: "items" | "rows";
  readonly items: readonly Item[];
  /** An item in the list's encoding; a promise if another thread encodes it. */
  readonly encode: (item: Item) => Uint8Array | Promise<Uint8Array>;
  /** For JSON: the items are cached bytes that lack their opening brace. */
  readonly isCopied?: boolean;
  /** For protobuf: the size of an item whose encoding is cached. */
  readonly sizeOf?: (item: Item) => number;
}

/** @throws any error from encoding an item, when that item's part is reached */
export function listParts<Item>(platform: Platform, shape: ListShape<Item>, encoding: Encoding): Generator<BodyPart> {
  if (encoding === "json") return jsonParts(platform, shape);
  return encoding === "yaml" ? yamlParts(platform, shape) : protobufParts(platform, shape);
}

function* jsonParts<Item>(
  platform: Platform,
  { head, field, items, encode, isCopied = false }: ListShape<Item>,
): Generator<BodyPart> {
  const parts = new Parts(platform);
  parts.add(utf8(`${exactJson(head).slice(0, -1)},"${field}":[`));
  let isFirst = true;
  for (const item of items) {
    if (!isFirst) parts.add(comma);
    isFirst = false;
    if (isCopied) parts.add(open);
    const bytes = encode(item);
    parts.add(bytes instanceof Promise ? yield* awaited(bytes) : bytes);
    if (!isCopied || parts.isFull) yield* parts.afterItem();
  }
  parts.add(end);
  yield parts.take();
}

function* yamlParts<Item>(platform: Platform, { head, field, items, encode }: ListShape<Item>): Generator<BodyPart> {
  const parts = new Parts(platform);
  const headed = Object.entries(head);
  const before = headed.filter(([name]) => name < field);
  if (before.length > 0) parts.add(utf8(yamlText(Object.fromEntries(before))));
  parts.add(utf8(items.length === 0 ? `${field}: []\n` : `${field}:\n`));
  for (const item of items) {
    parts.add(yield* awaited(encode(item)));
    yield* parts.afterItem();
  }
  const after = headed.filter(([name]) => name > field);
  if (after.length > 0) parts.add(utf8(yamlText(Object.fromEntries(after))));
  yield parts.take();
}

function* protobufParts<Item>(
  platform: Platform,
  { head, items, encode, sizeOf }: ListShape<Item>,
): Generator<BodyPart> {
  const parts = new Parts(platform);
  const kept: Uint8Array[] = [];
  let [itemsBytes, checkedBytes] = [0, 0];
  for (const [index, item] of items.entries()) {
    let sizeBytes = sizeOf?.(item);
    if (sizeBytes === undefined) {
      const message = yield* awaited(encode(item));
      if (itemsBytes < keptBytesMax) kept.push(message);
      sizeBytes = message.length;
    }
    itemsBytes += listItemStart(sizeBytes).length + sizeBytes;
    if ((index + 1) % itemsPerPause === 0) yield nothing;
    if (sizeOf !== undefined && itemsBytes - checkedBytes < listPartBytes / 4) continue;
    checkedBytes = itemsBytes;
    yield* parts.afterItem();
  }
  const list = protobufList(head);
  parts.add(list.before(itemsBytes));
  for (const [index, item] of items.entries()) {
    const encoded = kept[index] ?? encode(item);
    const message = encoded instanceof Promise ? yield* awaited(encoded) : encoded;
    parts.add(listItemStart(message.length));
    parts.add(message);
    if (sizeOf === undefined || parts.isFull) yield* parts.afterItem();
  }
  parts.add(list.after);
  yield parts.take();
}

const comma = utf8(",");
const open = utf8("{");
const end = utf8("]}");
const nothing = new Uint8Array(0);

/** Accumulates the pieces of the next parts. */
class Parts {
  readonly #pause: () => Promise<void> | undefined;
  #pieces: Uint8Array[] = [];
  #sizeBytes = 0;

  constructor(platform: Platform) {
    this.#pause = pauseWhenDue(platform);
  }

  get isFull(): boolean {
    return this.#sizeBytes >= listPartBytes;
  }

  add(piece: Uint8Array): void {
    this.#pieces.push(piece);
    this.#sizeBytes += piece.length;
  }

  /** Yields the full parts, over which a large item is split, and a pause if one is due. */
  *afterItem(): Generator<BodyPart> {
    while (this.isFull) {
      const last = this.#pieces.pop() ?? nothing;
      this.#sizeBytes -= last.length;
      const fitting = Math.max(0, listPartBytes - this.#sizeBytes);
      this.add(last.subarray(0, fitting));
      yield this.take();
      this.add(last.subarray(fitting));
    }
    const paused = this.#pause();
    if (paused !== undefined) yield paused;
  }

  take(): Uint8Array {
    const part = joined(this.#pieces, this.#sizeBytes);
    this.#pieces = [];
    this.#sizeBytes = 0;
    return part;
  }
}
