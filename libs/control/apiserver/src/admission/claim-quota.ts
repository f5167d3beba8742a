// Looks up what the quota of a ResourceClaim's extended resources depends on.
import { type ClaimContext, findResource } from "@triarch/api";
import { type ResourceStore, StorageError } from "@triarch/api-storage";
import {
  type DeviceClass,
  type JsonObject,
  type Pod,
  type ResourceV1ResourceClaim,
  typed,
} from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import type { WriteAdmission } from "./admission.ts";
import { configuredObjects } from "./configured.ts";

/** Anyone can give a claim a pod as its owner, so only this user's claims are exempt from what their pod is charged. */
const scheduler = "system:kube-scheduler";

export function claimContexts(
  store: ResourceStore,
): (request: WriteAdmission, claim: JsonObject) => Promise<ClaimContext> {
  const pods = assertDefined(findResource("", "v1", "pods"), "pods are not served");
  const classes = configuredObjects(
    store,
    assertDefined(findResource("resource.k8s.io", "v1", "deviceclasses"), "device classes are not served"),
  );

  async function podOf({ user, namespace }: WriteAdmission, claim: JsonObject): Promise<Pod | undefined> {
    const owner = typed<ResourceV1ResourceClaim>(claim).metadata?.ownerReferences?.find(
      ({ controller }) => controller === true,
    );
    if (user.name !== scheduler || owner?.kind !== "Pod") return undefined;
    try {
      const pod = typed<Pod>((await store.get(pods, { namespace, name: owner.name })).object());
      return pod.metadata?.uid === owner.uid ? pod : undefined;
    } catch (error) {
      if (error instanceof StorageError && error.failure.code === "notFound") return undefined;
      throw error;
    }
  }

  return async (request, claim) => {
    const known = (await classes()).map((item) => typed<DeviceClass>(item.object()));
    const resources = new Map(known.map(({ metadata, spec }) => [metadata?.name, spec?.extendedResourceName]));
    return { resourceOf: (name) => resources.get(name), pod: await podOf(request, claim) };
  };
}
