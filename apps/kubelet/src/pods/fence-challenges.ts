// Shows the gate (ADR 23) that this node could confirm the end of a pod: its kubelet reaches both the API and the runtime.
import type { Pod } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import type { NodeRuntime } from "@triarch/cri";
import { challengeCondition, conditionOf } from "@triarch/failover";
import type { Logger } from "@triarch/telemetry";

interface Options {
  readonly client: Pick<KubeClient, "patch">;
  readonly runtime: Pick<NodeRuntime, "getPod">;
  readonly logger: Logger;
}

export class FenceChallenges {
  readonly #options: Options;
  /** The uids of the pods for which the runtime is being called. */
  readonly #checking = new Set<string>();

  constructor(options: Options) {
    this.#options = options;
  }

  /** Call it with every version of a pod. The controller repeats a challenge that gets no response. */
  async respond(pod: Pod): Promise<void> {
    const { client, runtime, logger } = this.#options;
    const { namespace = "", name = "", uid = "" } = pod.metadata ?? {};
    const challenge = conditionOf(pod, challengeCondition);
    if (challenge?.status !== "Unknown" || this.#checking.has(uid)) return;
    this.#checking.add(uid);
    try {
      await runtime.getPod(uid).finally(() => this.#checking.delete(uid));
      const patch = { metadata: { uid }, status: { conditions: [{ ...challenge, status: "True" }] } };
      await client.patch(resourceRefs.pods, { namespace, name }, patch, { type: "strategic", subresource: "status" });
    } catch (error) {
      logger.debug({ pod: `${namespace}/${name}`, error: messageOf(error) }, "cannot respond to a challenge");
    }
  }
}
