// Scrapes kubelets when metrics are requested, so that a cluster that requests none pays nothing.
import { isObject, objectAt, textAt, type JsonObject, type JsonValue, parseUntrustedJson } from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { KubeletAccess } from "../kubelet/kubelet-access.ts";
import { readSummary, type NodeSample } from "./summary.ts";

/** A result, also a failure, is reused for this long. */
const cacheMs = 10_000;
const timeoutMs = 5000;
const summaryBytesMax = 8 * 1024 * 1024;
const concurrencyMax = 64;

export interface ScraperOptions {
  readonly kubelets: KubeletAccess;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class Scraper {
  readonly #platform: Platform;
  readonly #options: ScraperOptions;
  /** By node name, oldest first. */
  readonly #cache = new Map<string, { readonly atMs: number; readonly sample: Promise<NodeSample | undefined> }>();

  constructor(platform: Platform, options: ScraperOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  /** Samples by node name; undefined for a kubelet that did not respond. */
  async samples(nodes: readonly JsonObject[]): Promise<Map<string, NodeSample | undefined>> {
    const samples = new Map<string, NodeSample | undefined>();
    const remaining = nodes.values();
    const work = async (): Promise<void> => {
      for (const node of remaining) {
        const name = textAt(objectAt(node, "metadata"), "name");
        samples.set(name, await this.#cached(name, node));
      }
    };
    await Promise.all(nodes.slice(0, concurrencyMax).map(work));
    return samples;
  }

  #cached(name: string, node: JsonObject): Promise<NodeSample | undefined> {
    const atMs = this.#options.clock.monotonicMs();
    for (const [key, entry] of this.#cache) {
      if (atMs - entry.atMs < cacheMs) break;
      this.#cache.delete(key);
    }
    const entry = this.#cache.get(name) ?? {
      atMs,
      sample: this.#scrape(node).catch((error: unknown) => {
        this.#options.logger.warn({ node: name, error }, "failed to scrape kubelet");
        return undefined;
      }),
    };
    this.#cache.set(name, entry);
    return entry.sample;
  }

  async #scrape(node: JsonObject): Promise<NodeSample> {
    const { statusCode, body } = await this.#options.kubelets.get(
      node,
      "/stats/summary?only_cpu_and_memory=true",
      this.#platform.timers.timeout(timeoutMs),
    );
    const chunks: Buffer[] = [];
    let size = 0;
    for await (const chunk of body as AsyncIterable<Buffer>) {
      size += chunk.length;
      if (size > summaryBytesMax) throw new Error(`the summary exceeds ${summaryBytesMax} bytes`);
      chunks.push(chunk);
    }
    if (statusCode !== 200) throw new Error(`HTTP ${statusCode}`);
    const summary = parseUntrustedJson(Buffer.concat(chunks).toString()) as JsonValue;
    return readSummary(isObject(summary) ? summary : {});
  }
}
