// How many pods there should be, by those who make them.
import type { Pod } from "@triarch/apimachinery";
import { controllerOf, type Owned } from "./objects.ts";

/** What says by `spec.replicas` how many pods it wants. */
export interface Scalable extends Owned {
  readonly spec?: { readonly replicas?: number };
}

/**
 * The replicas that the controllers of these pods want, each counted once. Of a ReplicaSet that a Deployment owns it is the
 * Deployment that counts: its sets change places during a roll-out. Pods without a controller count for nothing.
 * @param find by kind and `namespace/name`; undefined: there is none of that name, or the kind has no replicas
 * @returns text: why it can't be known
 */
export function expectedPodCount(
  pods: readonly Pod[],
  find: (kind: string, key: string) => Scalable | undefined,
): number | string {
  const wanted = new Map<string, number>();
  for (const pod of pods) {
    const controller = controllerOf(pod);
    if (controller === undefined) continue;
    const namespace = pod.metadata?.namespace ?? "";
    const made = find(controller.kind, `${namespace}/${controller.name}`);
    if (made?.metadata?.uid !== controller.uid) {
      return `${controller.kind} ${controller.name}, which made pod ${pod.metadata?.name}, is not there or has no replicas`;
    }
    const above = controller.kind === "ReplicaSet" ? controllerOf(made) : undefined;
    const deployment = above?.kind === "Deployment" ? find("Deployment", `${namespace}/${above.name}`) : undefined;
    const counts = deployment?.metadata?.uid === above?.uid ? (deployment ?? made) : made;
    wanted.set(counts.metadata?.uid ?? "", counts.spec?.replicas ?? 1);
  }
  return [...wanted.values()].reduce((sum, replicas) => sum + replicas, 0);
}
