// Watches the API objects that volumes are made of, one watch for each selection: a node may read no other ConfigMaps
// and Secrets than those of its pods.
import type { Pod } from "@triarch/apimachinery";
import type { Clock, Rng } from "@triarch/base";
import { createInformer, type KubeClient, resourceRefs } from "@triarch/client";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { bundleSelector } from "./certificates/trust-bundles.ts";
import { projectionsOf } from "./projected-files.ts";

/** Further objects are read at their pods' periodic refresh only. */
const watchesMax = 512;

export interface Selection {
  readonly resource: "secrets" | "configMaps" | "clusterTrustBundles" | "podCertificateRequests";
  readonly namespace?: string;
  readonly fieldSelector: string;
}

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
    for (const { configMap, secret, clusterTrustBundle } of (pod.spec?.volumes ?? []).flatMap(projectionsOf)) {
      const name = (configMap ?? secret)?.name;
      if (name !== undefined) {
        const resource = configMap === undefined ? "secrets" : "configMaps";
        this.watchSelection({ resource, namespace, fieldSelector: `metadata.name=${name}` }, changed, signal);
      } else if (clusterTrustBundle !== undefined) {
        const fieldSelector = bundleSelector(clusterTrustBundle);
        this.watchSelection({ resource: "clusterTrustBundles", fieldSelector }, changed, signal);
      }
    }
  }

  /** Calls `changed` whenever a selected object changes, until the signal aborts. */
  watchSelection(selection: Selection, changed: () => void, signal: AbortSignal): void {
    const key = `${selection.resource}/${selection.namespace}/${selection.fieldSelector}`;
    if (signal.aborted || (!this.#watches.has(key) && this.#watches.size >= watchesMax)) return;
    const watch = this.#watches.get(key) ?? this.#start(selection);
    this.#watches.set(key, watch);
    if (watch.listeners.has(changed)) return;
    watch.listeners.add(changed);
    signal.addEventListener("abort", () => {
      watch.listeners.delete(changed);
      if (watch.listeners.size > 0) return;
      watch.stop.abort();
      this.#watches.delete(key);
    });
  }

  #start({ resource, ...selectors }: Selection): Watch {
    const watch: Watch = { stop: new AbortController(), listeners: new Set() };
    const ref = resourceRefs[resource];
    // The API does not serve these resources during an upgrade from Kubernetes 1.36, or after its roll-back.
    const optional = ref.group === "certificates.k8s.io";
    const informer = createInformer(
      { ...this.#options, ref, optional, select: { ...selectors, metadataOnly: true } },
      { platform: this.#platform },
    );
    informer.onChange(() => watch.listeners.forEach((listener) => listener()));
    // It rejects only when it is stopped before its first list.
    informer.start(watch.stop.signal).catch(() => undefined);
    return watch;
  }
}
