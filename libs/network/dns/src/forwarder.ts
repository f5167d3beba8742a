// Resolves names outside the cluster through upstream servers, with a cache.
import packet, { type Answer, type Question } from "dns-packet";
import { BoundedMap, type Clock } from "@triarch/base";
import { ClientShares } from "./client-shares.ts";
import { serversTriedMax } from "./forwarding-config.ts";
import { rcodes, type Resolution } from "./message.ts";
import { exchange, type NameServer } from "./upstream.ts";

/** The oldest entry is evicted beyond this number. Larger responses are not cached. */
const cacheEntriesMax = 4096;
const cacheEntryBytesMax = 4096;
const ttlSecondsMax = 30;
/** Distinct queries beyond a client's share of these get SERVFAIL. */
const inFlightMax = 1024;

export interface ForwarderOptions {
  /** Returns the same array for the same servers. */
  readonly servers: (name: string) => readonly NameServer[];
  readonly clock: Pick<Clock, "nowMs">;
  /** Per server; default 2 s. */
  readonly timeoutMs?: number;
}

/** Identical concurrent queries share one exchange, which also ends a forwarding loop. */
export class Forwarder {
  readonly #options: ForwarderOptions;
  readonly #cache = new BoundedMap<string, { readonly resolution: Resolution; readonly expiresAtMs: number }>(
    cacheEntriesMax,
  );
  readonly #inFlight = new Map<string, Promise<Resolution>>();
  readonly #shares = new ClientShares(inFlightMax);
  /** For each list of servers, the index of the one that responded last, which is tried first. */
  readonly #preferred = new WeakMap<readonly NameServer[], number>();

  constructor(options: ForwarderOptions) {
    this.#options = options;
  }

  /** `question.name` must be lower case. Failures are reported as SERVFAIL. @param servers replace the usual ones */
  async resolve(question: Question, client = "", servers?: readonly NameServer[]): Promise<Resolution> {
    const key = `${JSON.stringify(servers) ?? ""}${question.type} ${question.name}`;
    const cached = this.#cache.get(key);
    const ttl = Math.ceil(((cached?.expiresAtMs ?? 0) - this.#options.clock.nowMs()) / 1000);
    if (cached !== undefined && ttl > 0 && ttl <= ttlSecondsMax) return withTtl(cached.resolution, ttl);
    let pending = this.#inFlight.get(key);
    if (pending === undefined) {
      pending = this.#shares.run(client, () =>
        this.#query(key, question, servers).finally(() => this.#inFlight.delete(key)),
      );
      if (pending === undefined) return { rcode: rcodes.servFail };
      this.#inFlight.set(key, pending);
    }
    return pending;
  }

  /** Empties the cache, after a change of the servers. */
  flush(): void {
    this.#cache.clear();
  }

  async #query(key: string, question: Question, list = this.#options.servers(question.name)): Promise<Resolution> {
    const servers = [...list.slice(0, serversTriedMax).entries()];
    const preferred = this.#preferred.get(list) ?? 0;
    for (const [index, server] of [...servers.slice(preferred), ...servers.slice(0, preferred)]) {
      const resolution = await exchange(server, question, this.#options.timeoutMs ?? 2000).catch(() => undefined);
      if (resolution?.rcode !== rcodes.noError && resolution?.rcode !== rcodes.nxDomain) continue;
      this.#preferred.set(list, index);
      return this.#store(key, resolution);
    }
    return { rcode: rcodes.servFail };
  }

  #store(key: string, resolution: Resolution): Resolution {
    const records = [...(resolution.answers ?? []), ...(resolution.authorities ?? [])];
    const ttl = records.length === 0 ? 0 : Math.min(ttlSecondsMax, ...records.map(ttlOf));
    this.#cache.delete(key);
    if (ttl > 0 && packet.encodingLength({ answers: records }) <= cacheEntryBytesMax) {
      this.#cache.set(key, { resolution, expiresAtMs: this.#options.clock.nowMs() + ttl * 1000 });
    }
    return withTtl(resolution, ttl);
  }
}

function ttlOf(record: Answer): number {
  if (record.type === "OPT") return 0;
  return Math.min(record.ttl ?? 0, record.type === "SOA" ? (record.data.minimum ?? 0) : Infinity);
}

function withTtl({ rcode, answers, authorities }: Resolution, ttl: number): Resolution {
  const limit = (record: Answer): Answer => (record.type === "OPT" ? record : { ...record, ttl });
  return { rcode, answers: answers?.map(limit), authorities: authorities?.map(limit) };
}
