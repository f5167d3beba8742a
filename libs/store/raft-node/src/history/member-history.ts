/**
 * Keeps the evidence by which members notice a reverted disk (see `evidence.ts`), in memory and on disk.
 *
 * I1. Peers are told only of a run that is in the file, and of an index that is committed and in the synced log. No
 *     crash or power cut can therefore make a member look reverted.
 * I2. The rest of the file may lag, which only weakens the evidence.
 */
import { join } from "node:path";
import { assertDefined, emptyBytes, parseUntrustedJson, utf8, utf8Text, type Clock } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Entry, MemberId, RaftStorage } from "@triarch/raft";
import type { Logger } from "@triarch/telemetry";
import type { LogPosition } from "../types.ts";
import { compareHistories, withNewRun } from "./evidence.ts";
import type { HistorySummary, Run, Sighting, Verdict } from "./evidence.ts";
import { HistoryFile, type StoredHistory } from "./history-file.ts";
import { parseSighting } from "./parse.ts";
import { withCommitted, type TermSpan } from "./term-spans.ts";

/** Indexes that have only advanced are saved this often. A new run or term is saved at once. */
const saveIntervalMs = 10_000;
/** Beyond it, the peer that was seen longest ago is forgotten. */
const sightingsMax = 32;

interface HistoryOptions {
  readonly dir: string;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The recovered log. */
  readonly storage: RaftStorage;
}

export class MemberHistory {
  readonly #file: HistoryFile;
  readonly #options: HistoryOptions;
  readonly #runs: readonly Run[];
  readonly #sightings: Map<MemberId, Sighting>;
  #spans: readonly TermSpan[];
  #appliedIndex = 0;
  #isRunSaved = false;
  #unsaved: "nothing" | "indexes" | "news" = "news";
  #savedAtMs = 0;
  #saving: Promise<void> | undefined;

  /** Begins a run. @throws Error if the file has an unknown version */
  static async open(platform: Platform, options: HistoryOptions): Promise<MemberHistory> {
    const file = new HistoryFile(platform, join(options.dir, "history"));
    const history = new MemberHistory(platform, options, file, await file.read());
    await history.#save();
    return history;
  }

  private constructor(platform: Platform, options: HistoryOptions, file: HistoryFile, stored: StoredHistory) {
    this.#file = file;
    this.#options = options;
    const { storage } = options;
    this.#runs = withNewRun(stored.runs, platform.random.bytes(8).toString("hex"), storage.lastIndex());
    this.#sightings = new Map(stored.sightings);
    this.#spans = stored.spans;
    const [first, { commit }] = [storage.firstIndex(), storage.initialState().hardState];
    if (commit >= first) this.applied(storage.entries(first, commit + 1, Infinity));
  }

  get spans(): readonly TermSpan[] {
    return this.#spans;
  }

  /** Call with committed entries that are in the synced log, or with the position of an installed snapshot. */
  applied(entries: readonly (Entry | LogPosition)[]): void {
    const last = entries.at(-1);
    if (last === undefined) return;
    entries.forEach((entry, i) => {
      const newest = this.#spans.at(-1);
      const isNews = entry.term !== newest?.term || newest.sample === undefined;
      if (!isNews && entries[i + 1]?.term === entry.term) return;
      this.#spans = withCommitted(this.#spans, entry);
      this.#changed(isNews);
    });
    this.#appliedIndex = Math.max(this.#appliedIndex, last.index);
  }

  summaryFor(peer: MemberId): HistorySummary {
    return { runs: this.#runs, spans: this.#spans, sighting: this.#sightings.get(peer) };
  }

  /**
   * A member that has just joined adopts its peer's terms, because a snapshot does not carry them.
   * @param summary undefined on a temporary connection, which is accepted as it is
   */
  compare(peer: MemberId, summary: HistorySummary | undefined): Verdict {
    if (summary === undefined) {
      if (this.#sightings.delete(peer)) this.#changed(true);
      return "same";
    }
    const verdict = compareHistories(this.summaryFor(peer), summary);
    if (verdict === "same" && this.#spans.length === 0) this.#spans = summary.spans;
    return verdict;
  }

  /** The payload of a ping. */
  announcement(): Uint8Array {
    if (!this.#isRunSaved) return emptyBytes; // I1
    const { number, id } = assertDefined(this.#runs.at(-1), "a run has begun");
    return utf8(JSON.stringify({ number, id, index: this.#appliedIndex } satisfies Sighting));
  }

  /** @throws Error if the payload is not an announcement */
  heard(peer: MemberId, announcement: Uint8Array): void {
    if (announcement.length === 0) return;
    const sighting = parseSighting(parseUntrustedJson(utf8Text(announcement)));
    const known = this.#sightings.get(peer);
    if (known?.id === sighting.id && known.index >= sighting.index) return;
    this.#sightings.delete(peer);
    this.#sightings.set(peer, sighting);
    for (const id of [...this.#sightings.keys()].slice(0, -sightingsMax)) this.#sightings.delete(id);
    this.#changed(known?.id !== sighting.id);
  }

  /** Call periodically. */
  saveIfDue(): void {
    if (this.#unsaved === "nothing") return;
    const isOld = this.#options.clock.monotonicMs() - this.#savedAtMs >= saveIntervalMs;
    if (this.#unsaved === "news" || (this.#unsaved === "indexes" && isOld))
      this.#saving ??= this.#save().finally(() => (this.#saving = undefined));
  }

  async close(): Promise<void> {
    await this.#saving;
    if (this.#unsaved !== "nothing") await this.#save();
  }

  #changed(isNews: boolean): void {
    if (this.#unsaved !== "news") this.#unsaved = isNews ? "news" : "indexes";
  }

  /** A failure is not fatal (I2), and is retried after the interval. */
  async #save(): Promise<void> {
    this.#unsaved = "nothing";
    this.#savedAtMs = this.#options.clock.monotonicMs();
    try {
      await this.#file.write({ runs: this.#runs, spans: this.#spans, sightings: this.#sightings });
      this.#isRunSaved = true;
    } catch (error) {
      this.#changed(false);
      this.#options.logger.warn({ error: String(error) }, "failed to save the history file");
    }
  }
}
