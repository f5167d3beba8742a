// Authorizes each part of a ResourceClaim's status on its own, so that a driver cannot allocate devices, and reports
// only on its own devices. The permissions are on subresources that exist only in roles. It cannot be turned off.
import {
  type AllocatedDeviceStatus,
  type FieldError,
  forbidden,
  invalidObject,
  type ResourceClaimStatus,
  type ResourceV1ResourceClaim,
  semanticEqual,
  StatusError,
  typed,
  type JsonObject,
  objectAt,
} from "@triarch/apimachinery";
import type { UserInfo } from "@triarch/auth";
import type { AuthorizerChain } from "../identity/authorizer-chain.ts";
import type { AdmissionPlugin, WriteAdmission } from "./admission.ts";

interface Check {
  readonly field: string;
  /** What the request changes. */
  readonly subject: string;
  readonly subresource: "binding" | "driver";
  /** Any one of them is enough. */
  readonly verbs: readonly string[];
  readonly namespace: string;
  readonly name: string;
}

const apiGroup = "resource.k8s.io";
const resource = "resourceclaims";

export function claimStatusAccess(authorizer: AuthorizerChain): AdmissionPlugin {
  const isAllowed = async (user: UserInfo, { verbs, subresource, namespace, name }: Check): Promise<boolean> => {
    for (const verb of verbs) {
      const attributes = { kind: "resource", verb, apiGroup, resource, subresource, namespace, name } as const;
      if ((await authorizer.decide(user, attributes)).allowed) return true;
    }
    return false;
  };
  return {
    name: "ResourceClaimStatusAccess",
    validateUpdate: async (request, next, old) => {
      const isClaim = request.resource.group === apiGroup && request.resource.resource === resource;
      if (!isClaim || request.subresource !== "status") return;
      const errors: FieldError[] = [];
      for (const check of [...bindingChecks(request, next, old), ...driverChecks(request, next, old)]) {
        if (!(await isAllowed(request.user, check))) errors.push(errorOf(request.user, check));
      }
      if (errors.length > 0) throw new StatusError(invalidObject(request.resource, request.name ?? "", errors));
    },
  };
}

/** Devices belong to no namespace, so the permission must be cluster-wide. */
function bindingChecks({ verb = "update" }: WriteAdmission, next: JsonObject, old: JsonObject): readonly Check[] {
  const isSame = (field: string): boolean =>
    semanticEqual(objectAt(next, "status")?.[field], objectAt(old, "status")?.[field]);
  if (isSame("allocation") && isSame("reservedFor")) return [];
  const subject = "status.allocation or status.reservedFor";
  return [{ field: "status.allocation", subject, subresource: "binding", verbs: [verb], namespace: "", name: "" }];
}

/** A deallocation clears the reports of all drivers, and needs none of their permissions. */
function driverChecks(request: WriteAdmission, next: JsonObject, old: JsonObject): readonly Check[] {
  const { verb = "update", user, namespace } = request;
  const { status } = typed<ResourceV1ResourceClaim>(next);
  if (status?.allocation === undefined) return [];
  const verbs = [...(isOnAllocatedNode(user, status) ? [`associated-node:${verb}`] : []), `arbitrary-node:${verb}`];
  const field = "status.devices";
  return changedDrivers(status.devices, typed<ResourceV1ResourceClaim>(old).status?.devices).map((name) => ({
    field,
    subject: field,
    subresource: "driver",
    verbs,
    namespace,
    name,
  }));
}

function changedDrivers(
  next: readonly AllocatedDeviceStatus[] = [],
  old: readonly AllocatedDeviceStatus[] = [],
): readonly string[] {
  const byDevice = (devices: readonly AllocatedDeviceStatus[]): ReadonlyMap<string, AllocatedDeviceStatus> =>
    new Map(devices.map((item) => [JSON.stringify([item.driver, item.pool, item.device, item.shareID]), item]));
  const [now, before] = [byDevice(next), byDevice(old)];
  const changed = [...now, ...before].filter(
    ([key]) => !semanticEqual(now.get(key) as JsonObject | undefined, before.get(key) as JsonObject | undefined),
  );
  return [...new Set(changed.map(([, { driver }]) => driver))].sort();
}

/** Whether the user is a service account whose token is bound to the one node that the allocation names. */
function isOnAllocatedNode({ name, extra }: UserInfo, { allocation }: ResourceClaimStatus): boolean {
  const tokenNodes = extra?.["authentication.kubernetes.io/node-name"] ?? [];
  if (!name.startsWith("system:serviceaccount:") || tokenNodes.length !== 1) return false;
  const term = { matchFields: [{ key: "metadata.name", operator: "In", values: tokenNodes }] };
  return semanticEqual(allocation?.nodeSelector as JsonObject | undefined, { nodeSelectorTerms: [term] });
}

function errorOf(user: UserInfo, { field, subject, subresource, verbs, namespace, name }: Check): FieldError {
  const target = `${resource}/${subresource}`;
  const wanted = subresource === "driver" ? `[${verbs.join(" ")}]` : verbs.join();
  const scope = namespace === "" ? "at the cluster scope" : `in the namespace "${namespace}"`;
  const object = `${resource}.${apiGroup}${name === "" ? "" : ` "${name}"`}`;
  const denial = `User "${user.name}" cannot ${verbs[0]} resource "${target}" in API group "${apiGroup}" ${scope}`;
  const need = `changing ${subject} requires resource="${target}", verb="${wanted}" permission`;
  return forbidden(field, `${need}: ${object} is forbidden: ${denial}`);
}
