// Whether an object would lose its effect under the previous Kubernetes release. Pure.
import { isAddedResource, newFieldUses, type ResourceInfo } from "@triarch/api";
import { isObject, type JsonObject, listAt, numberAt, objectAt, textAt } from "@triarch/apimachinery";

export interface RollbackObstacle {
  readonly kind: string;
  /** Empty for a cluster-scoped kind. */
  readonly namespace: string;
  readonly name: string;
  /** Empty if the whole kind is new. */
  readonly fields: readonly string[];
}

export function rollbackObstacle(resource: ResourceInfo, object: JsonObject): RollbackObstacle | undefined {
  const { kind } = resource;
  if (isHarmless(kind, object)) return undefined;
  const isNewKind = isAddedResource(resource);
  const fields = isNewKind ? [] : newFieldUses(resource.typeName, object);
  return isNewKind || fields.length > 0 ? obstacleOf(kind, object, fields) : undefined;
}

export function obstacleOf(kind: string, object: JsonObject, fields: readonly string[]): RollbackObstacle {
  const metadata = objectAt(object, "metadata");
  return { kind, namespace: textAt(metadata, "namespace"), name: textAt(metadata, "name"), fields };
}

/** Objects that have done their work, and those that the cluster keeps for itself. They stay stored. */
function isHarmless(kind: string, object: JsonObject): boolean {
  const [spec, status] = [objectAt(object, "spec") ?? {}, objectAt(object, "status") ?? {}];
  const hasCondition = (...types: readonly string[]): boolean =>
    listAt(status, "conditions")
      .filter(isObject)
      .some((condition) => types.includes(textAt(condition, "type")) && condition["status"] === "True");
  switch (kind) {
    case "Pod":
      return ["Succeeded", "Failed"].includes(textAt(status, "phase"));
    case "Job":
      return hasCondition("Complete", "Failed");
    case "ReplicaSet":
      // An old revision of a Deployment.
      return (
        numberAt(spec, "replicas") === 0 && listAt(objectAt(object, "metadata") ?? {}, "ownerReferences").length > 0
      );
    case "StorageVersionMigration":
      return hasCondition("Succeeded", "Failed");
    case "ClusterTrustBundle":
      return textAt(spec, "signerName") === "kubernetes.io/kube-apiserver-serving";
    case "PodCertificateRequest":
      // The pod that needs it is reported.
      return true;
    default:
      return false;
  }
}
