// Keeps the pods of a held namespace off the nodes, whichever scheduler or controller would put them there.
import { heldNamespaceLabel, heldNamespaceMessage, type JsonObject, objectAt, textAt } from "@triarch/apimachinery";
import { type AdmissionPlugin, type CreateAdmission, forbiddenError } from "./admission.ts";
import type { NamespaceLookup } from "./namespace-lookup.ts";

export function heldNamespaces(namespaces: NamespaceLookup): AdmissionPlugin {
  const check = async (request: CreateAdmission): Promise<void> => {
    const labels = objectAt(objectAt((await namespaces.get(request.namespace)) ?? {}, "metadata") ?? {}, "labels");
    if (labels?.[heldNamespaceLabel] !== undefined)
      throw forbiddenError(request, request.object, heldNamespaceMessage(request.namespace));
  };
  return {
    name: "HeldNamespaces",
    // A binding passes through no later step.
    admitCreate: (request) => (isOfPods(request, "binding") ? check(request) : undefined),
    validateCreate: (request) => (isOfPods(request, "") && namesNode(request.object) ? check(request) : undefined),
  };
}

function isOfPods({ resource, subresource = "" }: CreateAdmission, wanted: string): boolean {
  return resource.group === "" && resource.resource === "pods" && subresource === wanted;
}

/** A mirror pod starts nothing: it only shows a static pod. */
function namesNode(pod: JsonObject): boolean {
  const annotations = objectAt(objectAt(pod, "metadata") ?? {}, "annotations");
  return textAt(objectAt(pod, "spec"), "nodeName") !== "" && annotations?.["kubernetes.io/config.mirror"] === undefined;
}
