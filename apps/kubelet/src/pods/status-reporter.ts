// Sends pod status to the API independently of the workers, so that they keep running while the API is unreachable.
// Only each pod's newest status is queued, at most one request per pod is in flight, and an unchanged status is not
// sent.
import { deepEqual, type JsonObject, type Pod, type PodStatus } from "@triarch/apimachinery";
import { ApiError, createWorkQueue, type KubeClient, resourceRefs, type WorkQueue } from "@triarch/client";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { isStatic, isTerminal, uidOf } from "../model/pod-containers.ts";
import { resizeConditions } from "./pod-status.ts";

interface Report {
  readonly pod: Pod;
  readonly status: PodStatus;
  /** Set when nothing runs any more, so the API object can be deleted. */
  readonly thenDelete: boolean;
}

const inFlightMax = 8;
const stayPollMs = 50;
/** A restore takes a pod's version back, and a response from before it would then count as newer for ever. */
const responseAgeMsMax = 10_000;

export interface StatusReporterOptions {
  readonly client: KubeClient;
  readonly logger: Logger;
  /** The API object that shows a static pod. */
  readonly mirrorOf: (pod: Pod) => Pod | undefined;
  /** Whether a pod that has ended must stay in the API for now. */
  readonly mustStay?: (pod: Pod) => boolean;
}

export class StatusReporter {
  readonly #options: StatusReporterOptions;
  readonly #queue: WorkQueue;
  readonly #clock: Platform["clock"];
  /** By uid; bounded by the pods of the node. */
  readonly #reports = new Map<string, Report>();
  /** The responses to our own patches, which are newer than the informer for a moment. */
  readonly #responses = new Map<string, { readonly pod: Pod; readonly atMs: number }>();

  constructor(platform: Platform, options: StatusReporterOptions) {
    this.#queue = createWorkQueue({ platform });
    this.#clock = platform.clock;
    this.#options = options;
  }

  /** The pod with the newest status that the API is known to hold. A static pod takes only its mirror's conditions. */
  newest(pod: Pod): Pod {
    const { status = {} } = this.#stored(pod) ?? {};
    return { ...pod, status: isStatic(pod) ? (status.conditions ? { conditions: status.conditions } : {}) : status };
  }

  report(pod: Pod, status: PodStatus, thenDelete = false): void {
    this.#reports.set(uidOf(pod), { pod, status, thenDelete });
    this.#queue.add(uidOf(pod));
  }

  /** Whether the API is known to hold the pod's final status. */
  hasFinalStatus(uid: string): boolean {
    const report = this.#reports.get(uid);
    return report !== undefined && isTerminal(this.#stored(report.pod)?.status);
  }

  forget(uid: string): void {
    this.#reports.delete(uid);
    this.#responses.delete(uid);
  }

  async run(signal: AbortSignal): Promise<void> {
    if (signal.aborted) return;
    signal.addEventListener("abort", () => this.#queue.shutDown(), { once: true });
    const work = async (): Promise<void> => {
      for (let uid = await this.#queue.next(); uid !== undefined; uid = await this.#queue.next()) {
        await this.#send(uid);
        this.#queue.done(uid);
      }
    };
    await Promise.all(Array.from({ length: inFlightMax }, work));
  }

  #stored(pod: Pod): Pod | undefined {
    const known = isStatic(pod) ? this.#options.mirrorOf(pod) : pod;
    const response = this.#responses.get(uidOf(pod));
    if (known === undefined || response === undefined) return known;
    const isRecent = this.#clock.monotonicMs() - response.atMs < responseAgeMsMax;
    if (isRecent && version(response.pod) > version(known)) return response.pod;
    this.#responses.delete(uidOf(pod));
    return known;
  }

  async #send(uid: string): Promise<void> {
    const { client, logger } = this.#options;
    const report = this.#reports.get(uid);
    const stored = report && this.#stored(report.pod);
    if (report === undefined || stored === undefined) return;
    const { status, thenDelete } = report;
    const key = { namespace: stored.metadata?.namespace ?? "", name: stored.metadata?.name ?? "" };
    try {
      if (!sameStatus(stored.status, status)) {
        const patch = { metadata: { uid: uidOf(stored) }, status: statusPatch(stored.status, status) };
        const options = { type: "strategic", subresource: "status" } as const;
        const response = await client.patch<Pod>(resourceRefs.pods, key, patch, options);
        if (this.#reports.has(uid)) this.#responses.set(uid, { pod: response, atMs: this.#clock.monotonicMs() });
      }
      const { deletionGracePeriodSeconds, finalizers = [] } = stored.metadata ?? {};
      const awaitsFinalizers = deletionGracePeriodSeconds === 0 && finalizers.length > 0;
      if (thenDelete && this.#options.mustStay?.(stored) === true) this.#queue.addAfter(uid, stayPollMs);
      else if (thenDelete && !awaitsFinalizers) {
        await client.delete(resourceRefs.pods, key, { gracePeriodSeconds: 0, preconditions: { uid } });
      }
      this.#queue.forget(uid);
    } catch (error) {
      // The pod is gone or has been replaced, which the informer will report.
      if (error instanceof ApiError && (error.code === 404 || error.code === 409)) return this.#queue.forget(uid);
      logger.warn({ pod: key, error: String(error) }, "failed to update pod status, retrying");
      this.#queue.addRateLimited(uid);
    }
  }
}

/** A strategic merge patch keeps what it does not mention, so whatever must go is removed explicitly. */
function statusPatch(present: PodStatus | undefined, status: PodStatus): object {
  const { hostIPs, podIPs, conditions = [] } = status;
  return {
    ...status,
    ...(hostIPs === undefined ? {} : { hostIPs: [...hostIPs, { $patch: "replace" }] }),
    ...(podIPs === undefined ? {} : { podIPs: [...podIPs, { $patch: "replace" }] }),
    conditions: [
      ...conditions.map((condition) => ({ reason: null, message: null, ...condition })),
      ...endedConditions(present, status).map((type) => ({ type, $patch: "delete" })),
    ],
  };
}

function endedConditions(present: PodStatus | undefined, wanted: PodStatus): readonly string[] {
  const has = (status: PodStatus | undefined, type: string): boolean =>
    status?.conditions?.some((condition) => condition.type === type) === true;
  return resizeConditions.filter((type) => has(present, type) && !has(wanted, type));
}

/** Whether every field that the kubelet sets has this value already. Conditions of other writers do not count. */
function sameStatus(present: PodStatus | undefined, wanted: PodStatus): boolean {
  const now = (present ?? {}) as unknown as JsonObject;
  for (const [key, value] of Object.entries(wanted as unknown as JsonObject)) {
    if (key !== "conditions" && !deepEqual(now[key], value)) return false;
  }
  const fields = ["status", "reason", "message", "observedGeneration"] as const;
  return (
    endedConditions(present, wanted).length === 0 &&
    (wanted.conditions ?? []).every((condition) => {
      const known = present?.conditions?.find(({ type }) => type === condition.type);
      return fields.every((field) => known?.[field] === condition[field]);
    })
  );
}

function version(pod: Pod): bigint {
  return BigInt(pod.metadata?.resourceVersion ?? 0);
}
