// The pods that hold this node's resources.
import type { Node, Pod } from "@triarch/apimachinery";
import { isStatic, uidOf, type PodFailure } from "../model/pod-containers.ts";
import type { Waiting } from "../model/outcomes.ts";
import { admissionFailure, shortages, shortageText, type NodeFitInput } from "./node-fit.ts";

export interface PodAdmissionOptions {
  /** The Node as far as it is known. */
  readonly node: () => Node;
  /** Reads the Node from the API. */
  readonly freshNode: () => Promise<Node>;
  readonly allowedUnsafeSysctls: readonly string[];
}

export class PodAdmission {
  isShuttingDown = false;
  readonly #options: PodAdmissionOptions;
  readonly #admitted = new Map<string, Pod>();
  /** Admitted pods with the resources that they wait for, oldest first. */
  readonly #deferred = new Map<string, Pod>();

  constructor(options: PodAdmissionOptions) {
    this.#options = options;
  }

  /** Reserves the pod's resources if it fits. @throws Error if the decision needs the API, and it is unreachable */
  async admit(pod: Pod): Promise<PodFailure | undefined> {
    if (this.isShuttingDown)
      return { reason: "NodeShutdown", message: "Pod was rejected as the node is shutting down." };
    let failure = admissionFailure(pod, this.#input(pod, this.#options.node()));
    // A rejection is final, and the cached Node may be older than what the scheduler saw.
    if (failure !== undefined && !isStatic(pod)) {
      failure = admissionFailure(pod, this.#input(pod, await this.#options.freshNode()));
    }
    if (failure === undefined) this.reserve(pod);
    return failure;
  }

  /** Reserves an admitted pod's new resources if they fit. @returns otherwise the reason for PodResizePending */
  resize(pod: Pod): Waiting | undefined {
    const uid = uidOf(pod);
    // A new request does not overtake those that wait.
    if (this.#deferred.has(uid)) this.#deferred.set(uid, pod);
    this.#grantDeferred();
    const pending = this.#obstacleTo(pod);
    if (pending === undefined) this.reserve(pod);
    else if (pending.reason === "Deferred") this.#deferred.set(uid, pod);
    else this.#deferred.delete(uid);
    return pending;
  }

  reserve(pod: Pod): void {
    this.#admitted.set(uidOf(pod), pod);
    this.#deferred.delete(uidOf(pod));
  }

  release(uid: string): void {
    this.#admitted.delete(uid);
    this.#deferred.delete(uid);
  }

  /** In Kubernetes' order: by priority, then Guaranteed pods, then the one that has waited longest. */
  #grantDeferred(): void {
    const isGuaranteed = (pod: Pod): number => Number(pod.status?.qosClass === "Guaranteed");
    const ordered = [...this.#deferred.values()].toSorted(
      (left, right) =>
        (right.spec?.priority ?? 0) - (left.spec?.priority ?? 0) || isGuaranteed(right) - isGuaranteed(left),
    );
    for (const pod of ordered) if (this.#obstacleTo(pod) === undefined) this.reserve(pod);
  }

  #obstacleTo(pod: Pod): Waiting | undefined {
    const lacking = shortages(pod, this.#input(pod, this.#options.node())).filter(({ resource }) =>
      ["cpu", "memory"].includes(resource),
    );
    const impossible = lacking.find(({ requested, capacity }) => requested > capacity);
    const shortage = impossible ?? lacking[0];
    return (
      shortage && { reason: impossible === undefined ? "Deferred" : "Infeasible", message: shortageText(shortage) }
    );
  }

  #input(pod: Pod, node: Node): NodeFitInput {
    const others = [...this.#admitted.values()].filter((other) => uidOf(other) !== uidOf(pod));
    return { node, others, allowedUnsafeSysctls: this.#options.allowedUnsafeSysctls };
  }
}
