// The claims that drivers may have prepared on this node, in `claims.json`.
//
// I1. A record is on disk before its driver is called to prepare it, and until the driver has unprepared it.
// I2. A record has at least one pod. Its last pod leaves together with it.
import { ignoreMissing, serialQueue } from "@triarch/base";
import { writePrivateFile } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { PreparedDevice } from "./driver-api.ts";
import type { ClaimName } from "./driver-plugin.ts";

/** One driver's part of a claim. */
export interface ClaimRecord extends ClaimName {
  readonly driver: string;
  /** Identifies the allocated devices. A claim that was deallocated can come back with others. */
  readonly allocation: string;
  readonly podUids: readonly string[];
  /** Absent while it is unknown whether the claim is prepared. */
  readonly devices?: readonly PreparedDevice[] | undefined;
}

const formatVersion = 1;

export function keyOf({ driver, namespace, name }: Pick<ClaimRecord, "driver" | "namespace" | "name">): string {
  return `${driver}/${namespace}/${name}`;
}

export class ClaimRecords {
  readonly #platform: Platform;
  readonly #file: string;
  readonly #inTurn = serialQueue();
  /** By `keyOf`. The node's pods and the API's limits on their claims bound it. */
  #records = new Map<string, ClaimRecord>();

  constructor(platform: Platform, file: string) {
    this.#platform = platform;
    this.#file = file;
  }

  /** A damaged file is set aside. @throws Error if the file cannot be read, or is of a later release */
  async load(logger: Pick<Logger, "warn">): Promise<void> {
    const { files } = this.#platform;
    const text = await files.readFile(this.#file, "utf8").catch(ignoreMissing);
    if (text === undefined) return;
    const stored = parse(text);
    if (stored?.formatVersion !== undefined && stored.formatVersion !== formatVersion)
      throw new Error(`${this.#file} has format version ${stored.formatVersion}; run the release that wrote it`);
    if (Array.isArray(stored?.claims) && stored.claims.every(isRecord)) {
      this.#records = new Map(stored.claims.map((record) => [keyOf(record), record]));
      return;
    }
    await files.rename(this.#file, `${this.#file}.damaged`);
    logger.warn({ file: this.#file }, "the file of prepared claims is damaged; drivers may keep those claims prepared");
  }

  all(): readonly ClaimRecord[] {
    return [...this.#records.values()];
  }

  get(key: string): ClaimRecord | undefined {
    return this.#records.get(key);
  }

  ofPod(uid: string): readonly ClaimRecord[] {
    return this.all().filter(({ podUids }) => podUids.includes(uid));
  }

  /** Stores the records, and removes those without a pod. Readers see the change once it is on disk. */
  async write(changed: readonly ClaimRecord[]): Promise<void> {
    if (changed.length === 0) return;
    await this.#inTurn(async () => {
      const next = new Map(this.#records);
      for (const record of changed) {
        if (record.podUids.length === 0) next.delete(keyOf(record));
        else next.set(keyOf(record), record);
      }
      const text = JSON.stringify({ formatVersion, claims: [...next.values()] });
      await writePrivateFile(this.#file, text, { platform: this.#platform });
      this.#records = next;
    });
  }
}

function parse(text: string): { readonly formatVersion?: number; readonly claims?: unknown } | undefined {
  try {
    return JSON.parse(text) as { readonly formatVersion?: number; readonly claims?: unknown } | undefined;
  } catch {
    return undefined;
  }
}

function isRecord(value: unknown): value is ClaimRecord {
  const { driver, uid, podUids } = (value ?? {}) as Partial<ClaimRecord>;
  return typeof driver === "string" && typeof uid === "string" && Array.isArray(podUids);
}
