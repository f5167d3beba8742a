// `history.json`: a member's runs, its terms, and where it last saw each peer.
import { dirname } from "node:path";
import type { Platform } from "@triarch/platform";
import type { MemberId } from "@triarch/raft";
import type { Logger } from "@triarch/telemetry";
import type { HistorySummary, Sighting } from "./evidence.ts";
import { fieldsOf, parseSighting, parseSummary } from "./parse.ts";

export interface StoredHistory extends Pick<HistorySummary, "runs" | "spans"> {
  /** The most recent last. */
  readonly sightings: ReadonlyMap<MemberId, Sighting>;
}

const noHistory: StoredHistory = { runs: [], spans: [], sightings: new Map() };

/**
 * A damaged file counts as none. Peers that knew the member then take it for reverted, which is safe.
 * @throws Error if the file has an unknown version or cannot be read
 */
export async function readHistory(platform: Platform, path: string, logger: Logger): Promise<StoredHistory> {
  if (!platform.files.existsSync(path)) return noHistory;
  const text = await platform.files.readFile(path, "utf8");
  try {
    const stored = fieldsOf(JSON.parse(text));
    if ((stored["formatVersion"] ?? 1) === 1) {
      const peers = Object.entries(fieldsOf(stored["sightings"]));
      const sightings = new Map(peers.map(([id, sighting]) => [BigInt(id), parseSighting(sighting)]));
      return { ...parseSummary(stored), sightings };
    }
  } catch (error) {
    logger.warn({ path, error: String(error) }, "ignored a damaged history file");
    return noHistory;
  }
  throw new Error(`${path} has an unknown format version; use the version of triarch that wrote it`);
}

/** Atomic, and durable when it resolves. It never creates the folder, which may have been lost or unmounted. */
export async function writeHistory(platform: Platform, path: string, history: StoredHistory): Promise<void> {
  const { runs, spans } = history;
  const sightings = Object.fromEntries([...history.sightings].map(([id, seen]) => [`0x${id.toString(16)}`, seen]));
  const text = JSON.stringify({ formatVersion: 1, runs, spans, sightings });
  await platform.files.writeFile(`${path}.new`, text, { mode: 0o600, flush: true });
  await platform.files.rename(`${path}.new`, path);
  await using folder = await platform.files.open(dirname(path), "r");
  await folder.sync();
}
