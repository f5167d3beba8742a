// What all controllers share: their context, and a workqueue with workers.
import type { ObjectReference } from "@triarch/apimachinery";
import { type Clock, messageOf, type Rng, type Timers } from "@triarch/base";
import {
  createWorkQueue,
  type EventRecorder,
  type KubeClient,
  type KubeObject,
  runWorkers,
  type WorkQueue,
  workQueueMetrics,
} from "@triarch/client";
import type { Platform } from "@triarch/platform";
import type { EvictionLimits, Now } from "@triarch/reconcile";
import { Counter, type Logger, type Registry } from "@triarch/telemetry";
import type { CredentialFlags } from "./credentials/options.ts";
import type { NetworkFlags } from "./network-flags.ts";
import { hasCode, isNamespaceTerminating } from "./toolkit/errors.ts";
import type { SharedInformers } from "./toolkit/shared-informers.ts";

export { controllerIndex, nodeIndex, SharedInformers } from "./toolkit/shared-informers.ts";

export interface ControllerContext {
  readonly platform: Platform;
  /** Has the controller's own identity. */
  readonly client: KubeClient;
  /** Confirms what the shared informers hold, with the identity that fills them. */
  readonly reader: Pick<KubeClient, "get" | "list">;
  readonly informers: SharedInformers;
  readonly recorder: (component: string) => EventRecorder;
  readonly clock: Clock;
  /** Absent: real timers. */
  readonly timers?: Timers;
  readonly rng: Rng;
  readonly logger: Logger;
  readonly registry: Registry;
  readonly options: ControllerOptions;
}

export interface ControllerOptions {
  readonly credentials?: CredentialFlags;
  readonly network?: NetworkFlags;
  readonly clusterCidr: string;
  /** PEM of the cluster's certificate authority, for pods; undefined: not published. */
  readonly rootCa: string | undefined;
  /** Calls the listener after `rootCa` has changed. */
  readonly onRootCaChange?: (listener: () => void) => void;
  readonly nodeMonitorGracePeriodMs: number;
  /** How long a machine is silent before its pods move. Absent: Kubernetes' timing applies. */
  readonly nodeFailoverMs?: number | undefined;
  /** How far the standby of a local-path volume may be behind. Absent: only those that request one get one. */
  readonly volumeStandbyMs?: number | undefined;
  /** The most finished pods that are kept. 0 or less: all. */
  readonly terminatedPodGcThreshold?: number | undefined;
  readonly evictionLimits?: EvictionLimits;
  readonly autoscalerSyncPeriodMs?: number;
  readonly autoscalerDownscaleStabilizationMs?: number;
  /** Whether to create the `local-path` StorageClass in a cluster that has no class. */
  readonly defaultStorageClass?: boolean;
}

/** A controller registers its event handlers when built; `run` works until the signal aborts. */
export interface Controller {
  readonly name: string;
  run(signal: AbortSignal): Promise<void>;
}

export type ControllerFactory = (context: ControllerContext) => Controller;

/**
 * A controller driven by a workqueue. `reconcile` may return a delay in milliseconds after which to requeue the key.
 */
export function queueController(
  context: ControllerContext,
  name: string,
  options: {
    readonly concurrency: number;
    readonly reconcile: (key: string, signal: AbortSignal) => Promise<number | void>;
  },
): Controller & { readonly queue: WorkQueue } {
  const queue = createWorkQueue({
    ...context,
    metrics: workQueueMetrics(context.registry, name),
    platform: context.platform,
  });
  const logger = context.logger.child({ controller: name });
  const counter = reconcileCounter(context.registry);
  return {
    name,
    queue,
    async run(signal) {
      signal.addEventListener("abort", () => queue.shutDown(), { once: true });
      if (signal.aborted) queue.shutDown();
      await runWorkers(queue, {
        concurrency: options.concurrency,
        handler: async (key) => {
          signal.throwIfAborted(); // a former leader must not drain its queue
          const again = await options.reconcile(key, signal);
          counter.inc({ controller: name, result: "done" });
          return again;
        },
        onError: (key, error) => {
          if (signal.aborted) return;
          counter.inc({ controller: name, result: "error" });
          // A stale cache causes these, and the retry resolves them.
          const routine = hasCode(error, 404, 409) || isNamespaceTerminating(error);
          logger[routine ? "debug" : "warn"]({ key, error: messageOf(error) }, "reconcile failed, retrying");
        },
      });
    },
  };
}

function reconcileCounter(registry: Registry): Counter {
  const name = "controller_reconcile_total";
  const known = registry.getSingleMetric(name);
  if (known instanceof Counter) return known;
  return new Counter({
    name,
    help: "reconciled keys by controller and result",
    labelNames: ["controller", "result"],
    registers: [registry],
  });
}

export function nowOf(clock: Clock): Now {
  const ms = clock.nowMs();
  return { ms, text: new Date(ms).toISOString().replace(/\.\d+Z$/, "Z") };
}

export function referenceTo(object: KubeObject, apiVersion: string, kind: string): ObjectReference {
  const { namespace, name, uid, resourceVersion } = object.metadata ?? {};
  return {
    apiVersion,
    kind,
    ...(namespace === undefined ? {} : { namespace }),
    ...(name === undefined ? {} : { name }),
    ...(uid === undefined ? {} : { uid }),
    ...(resourceVersion === undefined ? {} : { resourceVersion }),
  };
}
