// Relates objects to nodes for the Node authorizer. It reads the watch caches directly, so it has no state to go stale.
import { findResource } from "@triarch/api";
import { isLocalPathVolume, objectAt, type PersistentVolume, type Pod, textAt, typed } from "@triarch/apimachinery";
import type { NodeGraph } from "@triarch/auth";
import { assertDefined } from "@triarch/base";
import { type EncodedObject, type ResourceStore, StorageError } from "@triarch/api-storage";
import { podDependencies } from "./pod-dependencies.ts";

const served = (group: string, plural: string) =>
  assertDefined(findResource(group, "v1", plural), `${plural} are not served`);

/** Cost: one comparison per pod in the object's namespace. Only the node's own pods are decoded, once per version. */
export function nodeGraph(store: Pick<ResourceStore, "peek" | "peekAll">): NodeGraph {
  const pods = served("", "pods");
  const volumes = served("", "persistentvolumes");
  const attachments = served("storage.k8s.io", "volumeattachments");
  const certificateRequests = served("certificates.k8s.io", "podcertificaterequests");
  const slices = served("resource.k8s.io", "resourceslices");
  const dependencies = new WeakMap<EncodedObject, ReadonlySet<string>>();

  const usedByPod: NodeGraph = (nodeName, { resource, namespace, name }) =>
    namespace !== "" &&
    someReadable(store.peekAll(pods, namespace), (pod) => {
      if (pod.fields()["spec.nodeName"] !== nodeName) return false;
      const used = dependencies.get(pod) ?? podDependencies(typed<Pod>(pod.object()));
      dependencies.set(pod, used);
      return used.has(`${resource}/${name}`);
    });

  const usedByVolume: NodeGraph = (nodeName, secret) =>
    someReadable(store.peekAll(volumes, ""), (volume) => {
      const { csi, claimRef: { namespace = "", name = "" } = {} } = typed<PersistentVolume>(volume.object()).spec ?? {};
      const references = [csi?.nodePublishSecretRef, csi?.nodeStageSecretRef, csi?.nodeExpandSecretRef];
      return (
        references.some((reference) => reference?.name === secret.name && reference.namespace === secret.namespace) &&
        usedByPod(nodeName, { resource: "persistentvolumeclaims", namespace, name })
      );
    });

  /** A node also reads a local-path volume before it creates or removes the directory, and needs to see that it is gone. */
  const isOwnVolume: NodeGraph = (nodeName, key) => {
    const stored = store.peek(volumes, key);
    if (stored === undefined) return true;
    const volume = typed<PersistentVolume>(stored.object());
    const { namespace = "", name = "" } = volume.spec?.claimRef ?? {};
    return isLocalPathVolume(volume) || usedByPod(nodeName, { resource: "persistentvolumeclaims", namespace, name });
  };

  return (nodeName, object) => {
    if (object.resource === "persistentvolumes") return isOwnVolume(nodeName, object);
    if (object.resource === "pods") return store.peek(pods, object)?.fields()["spec.nodeName"] === nodeName;
    if (object.resource === "resourceslices") return store.peek(slices, object)?.fields()["spec.nodeName"] === nodeName;
    if (object.resource === "podcertificaterequests") {
      return store.peek(certificateRequests, object)?.fields()["spec.nodeName"] === nodeName;
    }
    if (object.resource === "volumeattachments") {
      return textAt(objectAt(store.peek(attachments, object)?.object() ?? {}, "spec"), "nodeName") === nodeName;
    }
    return usedByPod(nodeName, object) || (object.resource === "secrets" && usedByVolume(nodeName, object));
  };
}

/** One corrupt object must not cut every node off from a namespace. */
function someReadable(objects: readonly EncodedObject[], matches: (object: EncodedObject) => boolean): boolean {
  return objects.some((object) => {
    try {
      return matches(object);
    } catch (error) {
      if (error instanceof StorageError) return false;
      throw error;
    }
  });
}
