// Keeps the static webhooks and policies current while their files change. An invalid edit leaves the last valid objects
// of that directory in effect.
import { messageOf } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { Counter, Gauge, type Logger, type Registry } from "@triarch/telemetry";
import type { StaticDirectory } from "../admission/plugins.ts";
import type { StaticObjects } from "../admission/static-objects.ts";
import { parseStaticFiles, readStaticFiles, type StaticFiles, type StaticManifests } from "./static-manifests.ts";

const pollMs = 1_000;
const metricPrefix = "apiserver_manifest_admission_config_controller";

interface FollowerParts {
  readonly logger: Logger;
  readonly metrics: Registry;
  readonly signal: AbortSignal;
}

/** Follows the directories until `signal` aborts. @throws Error if one is invalid at first */
export async function followStaticManifests(
  platform: Platform,
  directories: readonly StaticDirectory[],
  parts: FollowerParts,
): Promise<StaticObjects> {
  const metrics = reloadMetrics(parts.metrics);
  const followers = directories.map((directory) => new Follower(platform, directory, parts, metrics));
  for (const follower of followers) await follower.load();
  const timer = platform.timers.poll(pollMs, () => followers.forEach((follower) => void follower.poll()));
  if (parts.signal.aborted) timer.cancel();
  parts.signal.addEventListener("abort", () => timer.cancel(), { once: true });
  return (resource) => followers.flatMap(({ manifests }) => manifests.get(resource) ?? []);
}

class Follower {
  manifests: StaticManifests = new Map();
  readonly #platform: Platform;
  readonly #directory: StaticDirectory;
  readonly #parts: FollowerParts;
  readonly #metrics: ReturnType<typeof reloadMetrics>;
  #appliedHash = "";
  /** A state is a hash or an error. It counts once two polls agree, so that a file that is being written is not applied. */
  #seenState = "";
  #handledState = "";
  #isPolling = false;

  constructor(
    platform: Platform,
    directory: StaticDirectory,
    parts: FollowerParts,
    metrics: ReturnType<typeof reloadMetrics>,
  ) {
    this.#platform = platform;
    this.#directory = directory;
    this.#parts = parts;
    this.#metrics = metrics;
  }

  async load(): Promise<void> {
    const files = await readStaticFiles(this.#platform, this.#directory.path);
    await this.#apply(files);
    this.#seenState = this.#handledState = files.hash;
  }

  /** Never rejects. */
  async poll(): Promise<void> {
    if (this.#isPolling) return;
    this.#isPolling = true;
    const files = await readStaticFiles(this.#platform, this.#directory.path).catch(messageOf);
    const state = typeof files === "string" ? files : files.hash;
    if (state === this.#seenState && state !== this.#handledState) {
      this.#handledState = state;
      this.#report(typeof files === "string" ? files : await this.#apply(files).then(() => undefined, messageOf));
    }
    this.#seenState = state;
    this.#isPolling = false;
  }

  async #apply(files: StaticFiles): Promise<void> {
    const { plugin, path } = this.#directory;
    this.manifests = await parseStaticFiles(this.#platform, plugin, files, this.#parts.signal);
    this.#metrics.info.remove({ plugin, hash: this.#appliedHash });
    this.#metrics.info.set({ plugin, hash: files.hash }, 1);
    this.#appliedHash = files.hash;
    this.#parts.logger.info({ plugin, directory: path, hash: files.hash }, "loaded static admission manifests");
  }

  #report(error: string | undefined): void {
    const { plugin } = this.#directory;
    const labels = { plugin, status: error === undefined ? "success" : "failure" };
    this.#metrics.reloads.inc(labels);
    this.#metrics.lastReload.set(labels, this.#platform.clock.nowMs() / 1_000);
    if (error !== undefined)
      this.#parts.logger.error(
        { plugin, error },
        "cannot reload static admission manifests; keeping the previous ones",
      );
  }
}

function reloadMetrics(registry: Registry) {
  const metric = (name: string, help: string, label: string) => ({
    name: `${metricPrefix}_${name}`,
    help,
    labelNames: ["plugin", label],
    registers: [registry],
  });
  return {
    reloads: new Counter(metric("automatic_reloads_total", "Reloads of static admission manifests", "status")),
    lastReload: new Gauge(metric("automatic_reload_last_timestamp_seconds", "Time of the last reload", "status")),
    info: new Gauge(metric("last_config_info", "1 for the hash of the manifests in effect", "hash")),
  };
}
