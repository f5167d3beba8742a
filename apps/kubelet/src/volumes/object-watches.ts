// Watches the ConfigMaps and Secrets that volumes are made of, one watch for each object: a node may read no others.
import type { Pod } from "@triarch/apimachinery";
import type { Clock, Rng } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client/internal";
import { createInformer } from "@triarch/informer/internal";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry/internal";
import { projectionsOf } from "./projected-files.ts";

/** Further objects are read at their pods' periodic refresh only. */
const watchesMax = 512;

interface Watch {
  readonly stop: AbortController;
  readonly listeners: Set<() => void>;
}

export class ObjectWatches {
  readonly #platform: Platform;
  readonly #options: { client: KubeClient; clock: Clock; rng: Rng; logger: Logger };
  readonly #watches = new Map<string, Watch>();

  constructor(platform: Platform, options: { client: KubeClient; clock: Clock; rng: Rng; logger: Logger }) {
    this.#platform = platform;
    this.#options = options;
  }

  /** Calls `changed` whenever an object behind one of the pod's volumes changes, until the signal aborts. */
  watch(pod: Pod, changed: () => void, signal: AbortSignal): void {
    const namespace = pod.metadata?.namespace ?? "";
    for (const { configMap, secret } of (pod.spec?.volumes ?? []).flatMap(projectionsOf)) {
      const name = (configMap ?? secret)?.name;
      if (name === undefined || signal.aborted) continue;
      const resource = configMap === undefined ? "secrets" : "configMaps";
      const key = `${resource}/${namespace}/${name}`;
      if (!this.#watches.has(key) && this.#watches.size >= watchesMax) continue;
      const watch = this.#watches.get(key) ?? this.#start(resource, namespace, name);
      this.#watches.set(key, watch);
      if (watch.listeners.has(changed)) continue;
      watch.listeners.add(changed);
      signal.addEventListener("abort", () => {
        watch.listeners.delete(changed);
        if (watch.listeners.size > 0) return;
        watch.stop.abort();
        this.#watches.delete(key);
      });
    }
  }

  #start(resource: "secrets" | "configMaps", namespace: string, name: string): Watch {
    const watch: Watch = { stop: new AbortController(), listeners: new Set() };
    const select = { namespace, fieldSelector: `metadata.name=${name}`, metadataOnly: true };
    const informer = createInformer(
      { ...this.#options, ref: resourceRefs[resource], select },
      { platform: this.#platform },
    );
    informer.onChange(() => watch.listeners.forEach((listener) => listener()));
    // It rejects only when it is stopped before its first list.
    informer.start(watch.stop.signal).catch(() => undefined);
    return watch;
  }
}
