// Corrects the API server's own objects as earlier releases stored them.
import { objectAt, textAt } from "@triarch/apimachinery";
import { isReadable, type ResourceStore } from "@triarch/api-storage";
import { readOrUndefined, resourceOf } from "./bootstrap.ts";

const key = { namespace: "default", name: "kubernetes" };
const endpoints = resourceOf("", "v1", "endpoints");
const slices = resourceOf("discovery.k8s.io", "v1", "endpointslices");

/**
 * Releases up to 0.2.0 gave the Endpoints and EndpointSlice `kubernetes` one UID. The Endpoints get the new one, because
 * kube-proxy reads the slice. The change is one update, which a watcher treats like a deletion and creation.
 */
export async function separateUids(store: ResourceStore, newUid: () => string): Promise<void> {
  const slice = await readOrUndefined(store, slices, key.namespace, key.name);
  if (slice === undefined) return;
  const sliceUid = textAt(objectAt(slice, "metadata"), "uid");
  await store.update(
    endpoints,
    key,
    (current) => {
      const object = current !== undefined && isReadable(current) ? current.object() : {};
      const metadata = objectAt(object, "metadata");
      if (metadata?.["uid"] !== sliceUid) return { kind: "none" };
      return { kind: "put", object: { ...object, metadata: { ...metadata, uid: newUid() } } };
    },
    { createIfAbsent: true },
  );
}
