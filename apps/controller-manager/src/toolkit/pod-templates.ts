import type { Pod, PodSpec } from "@triarch/apimachinery";
import { type KubeObject, type ResourceRef, resourceRefs } from "@triarch/client";
import { controllerOf } from "@triarch/reconcile";
import type { SharedInformers } from "./shared-informers.ts";

interface Owner extends KubeObject {
  readonly spec?: { readonly template?: { readonly spec?: PodSpec } };
}

const ownerRefs: readonly ResourceRef[] = [
  resourceRefs.replicaSets,
  resourceRefs.statefulSets,
  resourceRefs.jobs,
  resourceRefs.replicationControllers,
];

/** @returns a reader of the template of a pod's controller, if that is of a built-in kind */
export function podTemplates(informers: SharedInformers): (pod: Pod) => PodSpec | undefined {
  const owners = new Map(ownerRefs.map((ref) => [ref.kind, informers.get<Owner>(ref).lister]));
  return (pod) => {
    const { kind = "", name } = controllerOf(pod) ?? {};
    return owners.get(kind)?.get(`${pod.metadata?.namespace}/${name}`)?.spec?.template?.spec;
  };
}
