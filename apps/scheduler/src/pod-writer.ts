// The scheduler's requests about pods. Each names the pod's uid, so none affects a newer pod of the same name.
import { type Pod, timeText } from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import { ApiError, type KubeClient, type ObjectKey, resourceRefs, TransportError } from "@triarch/client";
import { preemptionReason } from "@triarch/scheduling";

export type BindResult =
  | { readonly kind: "bound" }
  /** `rejected`: this request had no effect. `superseded`: the pod is gone or already bound. */
  | { readonly kind: "rejected" | "superseded" | "unknown"; readonly error: unknown };

/** Why a pod is still pending. */
export interface PendingStatus {
  readonly reason: "Unschedulable" | "SchedulerError";
  readonly message: string;
  readonly nominatedNodeName: string | undefined;
}

export class PodWriter {
  readonly #client: KubeClient;
  readonly #clock: Clock;

  constructor(client: KubeClient, clock: Clock) {
    this.#client = client;
    this.#clock = clock;
  }

  async bind(pod: Pod, nodeName: string): Promise<BindResult> {
    const metadata = identityOf(pod);
    const binding = { apiVersion: "v1", kind: "Binding", metadata, target: { kind: "Node", name: nodeName } };
    try {
      await this.#client.createSubresource(resourceRefs.pods, metadata, "binding", binding);
      return { kind: "bound" };
    } catch (error) {
      if (isSuperseded(error)) return { kind: "superseded", error };
      return { kind: hadNoEffect(error) ? "rejected" : "unknown", error };
    }
  }

  /** True only if a consistent read shows the pod without a node. */
  async isUnbound(pod: Pod): Promise<boolean> {
    const current = await this.#client.get<Pod>(resourceRefs.pods, identityOf(pod)).catch(() => undefined);
    return current !== undefined && !current.spec?.nodeName;
  }

  /** Conditional on the pod's version, so it never overwrites the status of a pod that has been bound since. */
  async markPending(pod: Pod, { reason, message, nominatedNodeName }: PendingStatus): Promise<void> {
    const known = pod.status?.conditions?.find(({ type, status }) => type === "PodScheduled" && status === "False");
    const observedGeneration = pod.metadata?.generation;
    const isSame =
      known?.reason === reason && known.message === message && known.observedGeneration === observedGeneration;
    if (isSame && pod.status?.nominatedNodeName === nominatedNodeName) return;
    const lastTransitionTime = known?.lastTransitionTime ?? timeText(this.#clock.nowMs());
    const conditions = [
      { type: "PodScheduled", status: "False", reason, message, lastTransitionTime, observedGeneration },
    ];
    await this.#patchStatus(
      pod,
      { conditions, nominatedNodeName: nominatedNodeName ?? null },
      pod.metadata?.resourceVersion,
    );
  }

  /** Marks the victim with the DisruptionTarget condition, then deletes it with its own grace period. */
  async preempt(victim: Pod, schedulerName: string): Promise<void> {
    const identity = identityOf(victim);
    const condition = {
      type: "DisruptionTarget",
      status: "True",
      reason: preemptionReason,
      observedGeneration: victim.metadata?.generation,
      message: `${schedulerName}: preempting to accommodate a higher priority pod`,
      lastTransitionTime: timeText(this.#clock.nowMs()),
    };
    try {
      await this.#patchStatus(victim, { conditions: [condition] });
      await this.#client.delete(resourceRefs.pods, identity, { preconditions: { uid: identity.uid } });
    } catch (error) {
      if (!(error instanceof ApiError && error.code === 404)) throw error;
    }
  }

  async #patchStatus(pod: Pod, status: object, resourceVersion?: string): Promise<void> {
    const patch = { metadata: { uid: pod.metadata?.uid, resourceVersion }, status };
    await this.#client.patch(resourceRefs.pods, identityOf(pod), patch, { type: "strategic", subresource: "status" });
  }
}

/** Whether a request failed because the object was deleted or changed. */
export function isSuperseded(error: unknown): boolean {
  return error instanceof ApiError && (error.code === 404 || error.code === 409);
}

/** Whether a failed write was certainly not applied. */
export function hadNoEffect(error: unknown): boolean {
  return error instanceof ApiError ? error.code < 500 : error instanceof TransportError && error.notSent;
}

/** The fields that identify one incarnation of a pod. */
export function identityOf(pod: Pod): Required<ObjectKey> & { readonly uid: string } {
  const { namespace = "", name = "", uid = "" } = pod.metadata ?? {};
  return { namespace, name, uid };
}
