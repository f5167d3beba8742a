// The file `history`: a member's runs, its terms, and where it last saw each peer.
//
// It has two slots of equal size, which are overwritten in turn, so a torn write leaves the other one. A slot is a line:
// the CRC32-C of the JSON in 8 hexadecimal digits, the JSON, and spaces. A save needs no new file and no free space.
import { dirname } from "node:path";
import { assert, crc32c, utf8 } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { MemberId } from "@triarch/raft";
import type { HistorySummary, Sighting } from "./evidence.ts";
import { fieldsOf, parseSighting, parseSummary } from "./parse.ts";

export interface StoredHistory extends Pick<HistorySummary, "runs" | "spans"> {
  /** The most recent last. */
  readonly sightings: ReadonlyMap<MemberId, Sighting>;
}

/** Enough for `runsMax`, `termSpansMax` and `sightingsMax`. */
const slotBytes = 16 * 1024;
const checksumDigits = 8;

export class HistoryFile {
  readonly #platform: Platform;
  readonly #path: string;
  /** Of the newest slot. */
  #sequence = 0;
  #isLinked = false;

  constructor(platform: Platform, path: string) {
    this.#platform = platform;
    this.#path = path;
  }

  /**
   * A file without an intact slot counts as none. Peers that knew the member then take it for reverted, which is safe.
   * @throws Error if the file has an unknown version or cannot be read
   */
  async read(): Promise<StoredHistory> {
    const { files } = this.#platform;
    const text = files.existsSync(this.#path) ? await files.readFile(this.#path, "latin1") : "";
    const slots = [text.slice(0, slotBytes), text.slice(slotBytes)]
      .map(intactSlot)
      .filter((slot) => slot !== undefined);
    const [newest] = slots.sort((left, right) => Number(right["sequence"]) - Number(left["sequence"]));
    if (newest === undefined) return { runs: [], spans: [], sightings: new Map() };
    if (newest["formatVersion"] !== 1)
      throw new Error(`${this.#path} has an unknown format version; use the version of triarch that wrote it`);
    this.#sequence = Number(newest["sequence"]);
    const peers = Object.entries(fieldsOf(newest["sightings"]));
    return {
      ...parseSummary(newest),
      sightings: new Map(peers.map(([id, seen]) => [BigInt(id), parseSighting(seen)])),
    };
  }

  /** Durable when it resolves. Only the first write creates the file: its folder may have been lost since. */
  async write({ runs, spans, sightings }: StoredHistory): Promise<void> {
    const { files } = this.#platform;
    const sequence = this.#sequence + 1;
    const peers = Object.fromEntries([...sightings].map(([id, seen]) => [`0x${id.toString(16)}`, seen]));
    const json = JSON.stringify({ formatVersion: 1, sequence, runs, spans, sightings: peers });
    const slot = utf8(`${(checksumOf(json) + json).padEnd(slotBytes - 1)}\n`);
    assert(slot.length === slotBytes, "a history fits into its slot");
    await using file = await files.open(this.#path, this.#isLinked || files.existsSync(this.#path) ? "r+" : "w", 0o600);
    const { bytesWritten } = await file.write(slot, 0, slotBytes, (sequence % 2) * slotBytes);
    if (bytesWritten < slotBytes) throw new Error(`short write to ${this.#path}`);
    await file.sync();
    this.#sequence = sequence;
    if (this.#isLinked) return;
    await using folder = await files.open(dirname(this.#path), "r");
    await folder.sync();
    this.#isLinked = true;
  }
}

function intactSlot(slot: string): Readonly<Record<string, unknown>> | undefined {
  const json = slot.slice(checksumDigits).trimEnd();
  return json !== "" && slot.startsWith(checksumOf(json)) ? fieldsOf(JSON.parse(json)) : undefined;
}

function checksumOf(json: string): string {
  return crc32c(utf8(json)).toString(16).padStart(checksumDigits, "0");
}
