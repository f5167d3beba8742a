// The pods of a lost machine, and the two ways in which they leave it.
import { tolerates, type Node, type PersistentVolume, type Pod, type PodSpec } from "@triarch/apimachinery";
import { type Lister, objectKey, resourceRefs, splitKey } from "@triarch/client";
import {
  claimKey,
  claimsOf,
  exclusiveClaims,
  hasDefaultToleration,
  isFencedInPlace,
  mayRunTwice,
  mobilityOf,
  type Mobility,
  disruptionReason,
  isTakenAway,
} from "@triarch/failover";
import { controllerOf, disruptionConditions, hasEnded, nameOf } from "@triarch/reconcile";
import { canRunElsewhere, isPinnedByName } from "@triarch/scheduling";
import { nodeIndex, nowOf, referenceTo, type ControllerContext } from "../controller.ts";
import { ignore } from "../toolkit/errors.ts";
import { markNotReady } from "../toolkit/pod-readiness.ts";
import { podTemplates } from "../toolkit/pod-templates.ts";

export interface PodsByMobility extends Readonly<
  Record<Extract<Mobility, "replaced" | "fenced" | "local">, readonly Pod[]>
> {
  /** All that must not run twice, and are not fenced for a move. */
  readonly staying: readonly Pod[];
  /** Of any mobility: those whose successor could run only on this node. */
  readonly tied: ReadonlySet<Pod>;
}

const disruption = { reason: disruptionReason, message: "The pod's machine is lost" } as const;
export const unreachableKey = "node.kubernetes.io/unreachable";

export class LostPods {
  readonly #context: ControllerContext;
  readonly #pods: Lister<Pod>;
  readonly #nodes: Lister<Node>;
  readonly #volumesOf: (claim: string) => readonly PersistentVolume[];
  readonly #templateOf: (pod: Pod) => PodSpec | undefined;
  readonly #recorder: ReturnType<ControllerContext["recorder"]>;

  constructor(context: ControllerContext) {
    const { informers } = context;
    this.#context = context;
    this.#pods = informers.get<Pod>(resourceRefs.pods).lister;
    this.#nodes = informers.get<Node>(resourceRefs.nodes).lister;
    this.#volumesOf = informers.index<PersistentVolume>(
      resourceRefs.persistentVolumes,
      "bound-claim",
      ({ spec, status }) =>
        spec?.claimRef === undefined || status?.phase !== "Bound" ? [] : [claimKey(spec.claimRef)],
    );
    this.#templateOf = podTemplates(informers);
    this.#recorder = context.recorder("node-controller");
  }

  /** Without those that need nothing. One that `move` has only marked is still among them. */
  of(node: Node): PodsByMobility {
    const pods = this.#pods.byIndex(nodeIndex, nameOf(node)).filter((pod) => !hasEnded(pod) || isMarked(pod));
    const { replaced = [], fenced = [], local = [] } = Object.groupBy(pods, (pod) => this.#mobilityOf(pod));
    const staying = pods.filter((pod) => !fenced.includes(pod) && !this.mayRunTwice(pod));
    const tied = new Set(pods.filter((pod) => !this.#canRunElsewhere(pod, node)));
    return { replaced, fenced, local, staying, tied };
  }

  /** Whether its controller would put a successor on the same lost node, where that would be evicted in its turn. */
  wouldComeBack(pod: Pod, node: Node): boolean {
    if (controllerOf(pod) === undefined || controllerOf(pod)?.kind === "DaemonSet") return false;
    if (isPinnedByName(pod, this.#templateOf(pod))) return true;
    return acceptsLostNodes(pod) && !this.#canRunElsewhere(pod, node);
  }

  /** Whether node failover cuts its toleration short. The scheduler may have bound it knowing of the loss, and would again. */
  leavesEarly(pod: Pod): boolean {
    if (acceptsLostNodes(pod) && pod.status?.startTime === undefined) return false;
    return hasDefaultToleration(pod, this.#templateOf(pod)?.tolerations);
  }

  /** Whether a controller could start a successor that must not run beside it, even if it is not meant to move. */
  needsProof(pod: Pod): boolean {
    if (isFencedInPlace(pod)) return true;
    if (controllerOf(pod) === undefined) return false;
    return this.#mobilityOf(pod) === "fenced" || this.exclusiveClaims(pod).length > 0;
  }

  mayRunTwice(pod: Pod): boolean {
    return mayRunTwice(pod, (claim) => this.#volumesOf(claim)[0]);
  }

  exclusiveClaims(pod: Pod): readonly string[] {
    return exclusiveClaims(pod, (claim) => this.#volumesOf(claim)[0]);
  }

  /** A node that has returned starts no pod that `move` has marked. */
  async finishMoves(node: Node): Promise<void> {
    const { fenced, staying } = this.of(node);
    await Promise.all([...fenced, ...staying].filter(isMarked).map((pod) => this.move(pod)));
  }

  /** The pod is terminating until its node returns, and its controller replaces it at once. */
  evict(pod: Pod): Promise<void> {
    return this.#delete(pod, {}, undefined);
  }

  /** The conditional write of the phase decides between this and a kubelet that claims the pod. */
  move(pod: Pod): Promise<void> {
    return this.#delete(pod, hasEnded(pod) ? {} : { phase: "Failed" }, 0);
  }

  /** For a pod that is fenced in place. As in `move`, a kubelet that claims the pod first makes the write fail. */
  markStopped(pod: Pod): Promise<void> {
    return markNotReady(this.#context, this.#recorder, pod, { resourceVersion: pod.metadata?.resourceVersion });
  }

  #canRunElsewhere(pod: Pod, node: Node): boolean {
    const volumes = claimsOf(pod).flatMap(this.#volumesOf);
    return canRunElsewhere(pod, { node, allNodes: () => this.#nodes.list(), volumes, template: this.#templateOf(pod) });
  }

  /** The kubelet may know a volume that this cache lacks, and keep the pod running for it. */
  #mobilityOf(pod: Pod): Mobility {
    let isKnown = true;
    const mobility = mobilityOf(pod, (claim) => {
      const [volume] = this.#volumesOf(claim);
      isKnown &&= volume !== undefined;
      return volume;
    });
    return isKnown || mobility !== "fenced" ? mobility : "tolerant";
  }

  async #delete(pod: Pod, status: { readonly phase?: string }, gracePeriodSeconds: 0 | undefined): Promise<void> {
    const { client, clock } = this.#context;
    const { uid = "", resourceVersion } = pod.metadata ?? {};
    const key = splitKey(objectKey(pod));
    const conditions = disruptionConditions(pod, disruption, nowOf(clock));
    // A late status of the kubelet may overwrite DisruptionTarget, but not this.
    const moved = { ...disruption, type: "triarch.dev/Moved", status: "True", lastTransitionTime: nowOf(clock).text };
    const patch = {
      metadata: { uid, resourceVersion },
      status: {
        ...status,
        conditions:
          gracePeriodSeconds === 0 ? [...conditions.filter(({ type }) => type !== moved.type), moved] : conditions,
      },
    };
    const marked = await client
      .patch<Pod>(resourceRefs.pods, key, patch, { type: "strategic", subresource: "status" })
      .catch(ignore(404, 409));
    if (marked === undefined) return;
    this.#recorder.event(
      referenceTo(pod, "v1", "Pod"),
      "Normal",
      "NodeFailover",
      `Deleting the pod, because ${pod.spec?.nodeName} is lost`,
    );
    const options = { preconditions: { uid }, ...(gracePeriodSeconds !== undefined && { gracePeriodSeconds }) };
    await client.delete(resourceRefs.pods, key, options).catch(ignore(404, 409));
  }
}

function acceptsLostNodes({ spec }: Pod): boolean {
  return tolerates(spec?.tolerations ?? [], { key: unreachableKey, effect: "NoSchedule" });
}

function isMarked(pod: Pod): boolean {
  return pod.metadata?.deletionGracePeriodSeconds !== 0 && isTakenAway(pod);
}
