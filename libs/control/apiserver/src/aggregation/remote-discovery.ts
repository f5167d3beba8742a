// Polls the discovery documents of aggregated API servers. Requests are forwarded only to servers that respond.
import { readResourceList } from "@triarch/api";
import { type JsonObject, type JsonValue, parseUntrustedJson } from "@triarch/apimachinery";
import { connectionFailureText, messageOf, type Timer, type Timers } from "@triarch/base";
import type { UserInfo } from "@triarch/auth";
import { request } from "undici";
import type { Platform } from "@triarch/platform";
import { identityHeaders } from "./front-proxy.ts";
import type { RemoteApi, RemoteApis } from "./remote-apis.ts";

export interface Discovered {
  /** The resources in the last response. */
  readonly resources: readonly JsonObject[];
  /** Why the last check failed, if it did. */
  readonly problem: string | undefined;
}

export interface RemoteDiscoveryOptions {
  readonly upstream: RemoteApis["upstream"];
  readonly timers: Timers;
}

interface Entry extends Discovered {
  /** Identifies what was checked. A change of the service, certificate or endpoints requires a new check. */
  readonly fingerprint: string;
  readonly timer: Timer;
}

const recheckMs = 30_000;
const recheckAfterFailureMs = 3_000;
const responseTimeoutMs = 5_000;
/** Retried because one of several endpoints may be terminating. */
const attemptsMax = 3;
const responseBytesMax = 3 * 1024 * 1024;
const aggregator: UserInfo = { name: "system:kube-aggregator", uid: "", groups: ["system:masters"] };

/** Holds at most one entry and one request in flight per APIService that has a service. */
export class RemoteDiscovery {
  readonly #platform: Platform;
  /** Called when a check finishes or the next one is due. The APIService controller sets it. */
  onDue: (name: string) => void = () => undefined;
  readonly #options: RemoteDiscoveryOptions;
  readonly #entries = new Map<string, Entry>();
  readonly #inFlight = new Set<string>();
  #closed = false;

  constructor(platform: Platform, options: RemoteDiscoveryOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  /** Returns the last result, which may predate the APIService's latest change. */
  known(name: string): Discovered | undefined {
    return this.#entries.get(name);
  }

  /**
   * @param fingerprint a changed value forces a new check
   * @returns undefined while a check is in flight; `onDue` is called when it finishes
   */
  check(api: RemoteApi, fingerprint: string): Discovered | undefined {
    const entry = this.#entries.get(api.name);
    if (entry?.fingerprint === fingerprint) return entry;
    if (!this.#closed && !this.#inFlight.has(api.name)) void this.#check(api, fingerprint);
    return undefined;
  }

  /** Drops the entries of all other APIServices. */
  keepOnly(names: ReadonlySet<string>): void {
    for (const [name, { timer }] of this.#entries) {
      if (names.has(name)) continue;
      timer.cancel();
      this.#entries.delete(name);
    }
  }

  close(): void {
    this.#closed = true;
    for (const { timer } of this.#entries.values()) timer.cancel();
  }

  async #check(api: RemoteApi, fingerprint: string): Promise<void> {
    const { name } = api;
    this.#inFlight.add(name);
    let found: readonly JsonObject[] | undefined;
    let problem: string | undefined;
    for (let attempt = 0; attempt < attemptsMax && found === undefined; attempt++) {
      try {
        found = await this.#resourcesOf(api);
      } catch (error) {
        problem = messageOf(error);
      }
    }
    this.#inFlight.delete(name);
    if (this.#closed) return;
    const before = this.#entries.get(name);
    before?.timer.cancel();
    const againMs = found === undefined ? recheckAfterFailureMs : recheckMs;
    this.#entries.set(name, {
      resources: found ?? before?.resources ?? [],
      problem: found === undefined ? problem : undefined,
      fingerprint,
      timer: this.#options.timers.after(againMs, () => this.#expire(name)),
    });
    this.onDue(name);
  }

  /** The previous result stays available until the new one arrives. */
  #expire(name: string): void {
    const entry = this.#entries.get(name);
    if (entry === undefined) return;
    this.#entries.set(name, { ...entry, fingerprint: "" });
    this.onDue(name);
  }

  async #resourcesOf(api: RemoteApi): Promise<readonly JsonObject[]> {
    const { origin, host, dispatcher } = await this.#options.upstream(api);
    const url = `${origin}/apis/${api.group}/${api.version}`;
    const failing = `failing or missing response from ${url}`;
    const response = await request(url, {
      dispatcher,
      headers: { ...identityHeaders(aggregator), host, accept: "application/json" },
      signal: this.#platform.timers.timeout(responseTimeoutMs),
    }).catch((error: unknown) => {
      throw new Error(`${failing}: ${connectionFailureText(error)}`, { cause: error });
    });
    const text = await textOf(response.body);
    if (response.statusCode !== 200) throw new Error(`${failing}: bad status from ${url}: ${response.statusCode}`);
    const rows = text === undefined ? undefined : readResourceList(parsed(text));
    if (rows === undefined) throw new Error(`${failing}: the response is not an APIResourceList`);
    return rows;
  }
}

/** @returns undefined if the body exceeds the size limit */
async function textOf(body: AsyncIterable<Uint8Array>): Promise<string | undefined> {
  const parts: Uint8Array[] = [];
  let length = 0;
  for await (const part of body) {
    length += part.length;
    if (length > responseBytesMax) return undefined;
    parts.push(part);
  }
  return Buffer.concat(parts).toString();
}

function parsed(text: string): JsonValue | undefined {
  try {
    return parseUntrustedJson(text) as JsonValue;
  } catch {
    return undefined;
  }
}
