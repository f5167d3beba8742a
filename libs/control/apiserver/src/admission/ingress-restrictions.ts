// Keeps the built-in Traefik from serving an Ingress without one of its restrictions. It cannot be turned off.
// Traefik's provider for the class `traefik` selects by label, so such an Ingress is labelled and stays unserved. The
// provider for ingress-nginx's annotations has no selector, so an Ingress that it would serve too widely is rejected.
import { findResource, type ResourceInfo } from "@triarch/api";
import { type ResourceStore, StorageError } from "@triarch/api-storage";
import {
  childOf,
  type Ingress,
  ingressClassOf,
  ingressService,
  type JsonObject,
  nginxClass,
  nginxRestrictionLabel,
  nginxRestrictions,
  objectAt,
  semanticEqual,
  textAt,
  typed,
  unenforcedRestriction,
} from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { type AdmissionPlugin, forbiddenError } from "./admission.ts";

const group = "networking.k8s.io";

export function ingressRestrictions(store: ResourceStore): AdmissionPlugin {
  const classes = assertDefined(findResource(group, "v1", "ingressclasses"), "no ingress classes are served");
  const services = assertDefined(findResource("", "v1", "services"), "no services are served");
  const find = async (
    resource: ResourceInfo,
    key: { namespace: string; name: string },
  ): Promise<JsonObject | undefined> => {
    try {
      return (await store.get(resource, key, { resourceVersion: "" })).object();
    } catch (error) {
      if (error instanceof StorageError && error.failure.code === "notFound") return undefined;
      throw error;
    }
  };
  const seesClients = async (): Promise<boolean> => {
    const [namespace = "", name = ""] = ingressService.split("/");
    const service = await find(services, { namespace, name });
    return textAt(objectAt(service ?? {}, "spec"), "externalTrafficPolicy") === "Local";
  };
  return {
    name: "IngressRestrictions",
    // It follows the webhooks and policies, which may add annotations.
    mutate: async (request, next, old) => {
      const { resource, subresource = "" } = request;
      if (resource.group !== group || resource.resource !== "ingresses" || subresource !== "") return false;
      const ingress = typed<Ingress>(next);
      const { annotations = {}, labels = {} } = ingress.metadata ?? {};
      if (ingressClassOf(ingress) === nginxClass && (old === undefined || changesRouting(next, old))) {
        const found = unenforcedRestriction(ingress, await seesClients());
        if (found !== undefined)
          throw forbiddenError(request, next, `the annotation ${found.key} would not be enforced; ${found.problem}`);
      }
      if (nginxRestrictions(annotations).length === 0) {
        if (nginxRestrictionLabel in labels) delete childOf(childOf(next, "metadata"), "labels")[nginxRestrictionLabel];
      } else if ((await find(classes, { namespace: "", name: nginxClass })) !== undefined) {
        childOf(childOf(next, "metadata"), "labels")[nginxRestrictionLabel] = "true";
      }
      return false;
    },
  };
}

/** Any other update, such as the removal of a finalizer, serves nothing more widely. */
function changesRouting(next: JsonObject, old: JsonObject): boolean {
  const annotationsOf = (object: JsonObject) => objectAt(object, "metadata")?.["annotations"];
  return !semanticEqual(next["spec"], old["spec"]) || !semanticEqual(annotationsOf(next), annotationsOf(old));
}
