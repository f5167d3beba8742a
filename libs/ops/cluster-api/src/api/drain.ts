// Drains a node through the Eviction API, one step at a time. A step never waits for a pod, so a leader task can repeat it.
import type { Node, Pod } from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { needsEviction, type DrainOptions, type Hindrance } from "@triarch/plans";
import { messageOf } from "@triarch/reporting";
import { DrainVolumes } from "./drain-volumes.ts";
import { listObjects } from "./list-objects.ts";
import { hasStatus, ifExists, objectKey } from "./objects.ts";

export interface Remaining {
  /** As `namespace/name`, unless it describes other files. */
  readonly subject: string;
  readonly kind: "pod" | "volume";
  /**
   * `terminating`: it was evicted. `budget`: a disruption budget forbids it now. `queued`: a later step tries it.
   * `moving`: a volume has yet to leave. `blocked`: that needs the operator.
   */
  readonly reason: "terminating" | "budget" | "failed" | "queued" | "moving" | "blocked";
  readonly message: string;
  /** What its eviction returned, for `budget` and `failed`. */
  readonly error?: unknown;
}

/** Evictions are sent in batches. When a step has taken this long, the rest are left to the next one. */
const evictionsInFlightMax = 16;
const stepMsMax = 5_000;
const remainingNamedMax = 3;

/** One drain of one node. A new leader continues it with a new instance. */
export class NodeDrain {
  readonly #node: string;
  readonly #volumes: DrainVolumes;

  constructor(node: string) {
    this.#node = node;
    this.#volumes = new DrainVolumes(node);
  }

  /** Cordons the node and tries each eviction once. @returns nothing if it is drained or does not exist */
  async step(kube: KubeClient, clock: Clock, options: DrainOptions): Promise<readonly Remaining[]> {
    return (await setUnschedulable(kube, this.#node, true)) ? this.evict(kube, clock, options) : [];
  }

  /** Tries to evict each pod of the cordoned node once, unless its volumes cannot follow it yet. */
  async evict(kube: KubeClient, clock: Clock, options: DrainOptions): Promise<readonly Remaining[]> {
    // In this order, the volumes' plan has seen every pod that is evicted.
    const listed = await listObjects<Pod>(kube, resourceRefs.pods, { fieldSelector: `spec.nodeName=${this.#node}` });
    const { held, awaited } = await this.#volumes.step(kube, clock, options);
    const heldKeys = new Set(held.map(({ subject }) => subject));
    const pods = listed.filter((pod) => needsEviction(pod) && !heldKeys.has(keyOf(pod)));
    const remaining = [
      ...held.map((pod) => hindered("pod", pod)),
      ...awaited.map((claim) => hindered("volume", claim)),
    ];
    const deadlineMs = clock.monotonicMs() + stepMsMax;
    for (let offset = 0; offset < pods.length; offset += evictionsInFlightMax) {
      const batch = pods.slice(offset, offset + evictionsInFlightMax);
      if (clock.monotonicMs() > deadlineMs)
        remaining.push(...batch.map((pod) => remains(pod, "queued", "not tried yet")));
      else remaining.push(...(await Promise.all(batch.map((pod) => evict(kube, pod)))).flat());
    }
    return remaining;
  }
}

/** What is held up comes first. */
export function describeRemaining(remaining: readonly Remaining[]): string {
  const urgency = ({ reason }: Remaining): number => ["moving", "budget", "failed", "blocked"].indexOf(reason);
  const named = remaining.toSorted((left, right) => urgency(right) - urgency(left)).slice(0, remainingNamedMax);
  const counts = (["pod", "volume"] as const).flatMap((kind) => {
    const { length } = remaining.filter((entry) => entry.kind === kind);
    return length === 0 ? [] : `${length} ${kind}${length === 1 ? "" : "s"}`;
  });
  const list = named.map(({ subject, message }) => `${subject} (${message})`).join(", ");
  return `${counts.join(" and ")} ${remaining.length === 1 ? "remains" : "remain"}: ${list}`;
}

/** Cordons or uncordons a node. @returns false if it does not exist */
export async function setUnschedulable(kube: KubeClient, nodeName: string, unschedulable: boolean): Promise<boolean> {
  const key = objectKey(nodeName);
  const node = await ifExists(kube.get<Node>(resourceRefs.nodes, key));
  if (node === undefined) return false;
  if ((node.spec?.unschedulable === true) === unschedulable) return true;
  return (
    (await ifExists(kube.patch(resourceRefs.nodes, key, { spec: { unschedulable } }, { type: "merge" }))) !== undefined
  );
}

/** The uid keeps a StatefulSet's next pod of that name from being evicted in its place. @returns the pod, unless it is gone */
async function evict(kube: KubeClient, pod: Pod): Promise<readonly Remaining[]> {
  const { namespace = "", name = "", uid, deletionTimestamp } = pod.metadata ?? {};
  const terminating = [remains(pod, "terminating", "terminating")];
  if (deletionTimestamp !== undefined) return terminating;
  const body = {
    apiVersion: "policy/v1",
    kind: "Eviction",
    metadata: { namespace, name },
    deleteOptions: { preconditions: { uid } },
  };
  try {
    await kube.createSubresource(resourceRefs.pods, { namespace, name }, "eviction", body);
    return terminating;
  } catch (error) {
    if (hasStatus(error, 404)) return [];
    return [{ ...remains(pod, hasStatus(error, 429) ? "budget" : "failed", messageOf(error)), error }];
  }
}

function remains(pod: Pod, reason: Remaining["reason"], message: string): Remaining {
  return { subject: keyOf(pod), kind: "pod", reason, message };
}

function hindered(kind: Remaining["kind"], { subject, message, isBlocked }: Hindrance): Remaining {
  return { subject, kind, reason: isBlocked ? "blocked" : "moving", message };
}

function keyOf({ metadata }: Pod): string {
  return `${metadata?.namespace}/${metadata?.name}`;
}
