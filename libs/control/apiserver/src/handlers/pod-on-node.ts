// Helpers for pod subresources that a kubelet serves: they find the pod, its node and the kubelet client.
import { findResource } from "@triarch/api";
import { badRequest, type JsonObject, objectAt, serviceUnavailable, StatusError, textAt } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { withStatusErrors } from "../request/failures.ts";
import type { Api, ResourceCall } from "./api.ts";
import type { KubeletAccess } from "../kubelet/kubelet-access.ts";

/** @throws StatusError 404 */
export async function podOf({ api, info, resource }: ResourceCall): Promise<JsonObject> {
  const { namespace, name } = info;
  const pod = await withStatusErrors({ resource, name }, () => api.registry.store.get(resource, { namespace, name }));
  return pod.object();
}

/** @throws StatusError 400 if the pod is not scheduled, 404 if its node does not exist */
export async function nodeOfPod(api: Api, pod: JsonObject): Promise<JsonObject> {
  const nodeName = textAt(objectAt(pod, "spec"), "nodeName");
  if (nodeName !== "") return nodeNamed(api, nodeName);
  const name = textAt(objectAt(pod, "metadata"), "name");
  throw new StatusError(badRequest(`pod ${name} does not have a host assigned`));
}

/** @throws StatusError 404 */
export async function nodeNamed(api: Api, name: string): Promise<JsonObject> {
  const nodes = assertDefined(findResource("", "v1", "nodes"), "nodes are not served");
  const node = await withStatusErrors({ resource: nodes, name }, () =>
    api.registry.store.get(nodes, { namespace: "", name }),
  );
  return node.object();
}

/** @throws StatusError 503 */
export function kubeletsOf({ kubelets }: Api): KubeletAccess {
  if (kubelets !== undefined) return kubelets;
  throw new StatusError(
    serviceUnavailable("this server has no client certificate for kubelets, so it cannot connect to them"),
  );
}
