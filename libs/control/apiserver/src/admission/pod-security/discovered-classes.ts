// A runtime's handler can grant more than Pod Security allows: NVIDIA's gives a container any GPU that its environment
// names. In Kubernetes, an administrator creates each RuntimeClass. A discovered one needs the same decision.
import { findResource } from "@triarch/api";
import { discoveredClassLabel, type JsonObject, objectAt, textAt } from "@triarch/apimachinery";
import type { ResourceStore } from "@triarch/api-storage";
import { assertDefined } from "@triarch/base";
import { readFresh } from "../../identity/bound-objects.ts";

/** @returns why only a privileged namespace may have the pod, or undefined if any may */
export async function discoveredClassViolation(store: ResourceStore, pod: JsonObject): Promise<string | undefined> {
  const name = textAt(objectAt(pod, "spec"), "runtimeClassName");
  if (name === "") return undefined;
  const classes = assertDefined(findResource("node.k8s.io", "v1", "runtimeclasses"), "runtime classes are not served");
  const metadata = objectAt((await readFresh(store, classes, "", name)) ?? {}, "metadata") ?? {};
  if (objectAt(metadata, "labels")?.[discoveredClassLabel] === undefined) return undefined;
  return `RuntimeClass ${JSON.stringify(name)} was discovered on a node, and may grant more than this namespace's Pod Security level; an administrator allows it with \`kubectl label runtimeclass ${name} ${discoveredClassLabel}-\``;
}
