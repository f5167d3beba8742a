// What the generic create, update and delete do in addition for particular kinds. Pure rules of a kind belong in its
// strategy in @triarch/api; a hook is for work that needs the store or cryptography.
import type { ResourceInfo } from "@triarch/api";
import type { FieldError, JsonObject, MutableObject } from "@triarch/apimachinery";
import type { Allocation } from "../services/service-allocator.ts";
import { adminAllocationErrors, adminRequestErrors } from "./admin-access.ts";
import { keyPossessionErrors } from "./key-possession.ts";
import type { Registry, WriteRequest } from "./registry.ts";

export interface KindHooks {
  /** Reserves cluster-wide values before validation. `old` is absent on create. */
  readonly allocate?: (
    registry: Registry,
    request: WriteRequest,
    object: MutableObject,
    old?: JsonObject,
  ) => Promise<Allocation>;
  readonly validateCreate?: (
    registry: Registry,
    request: WriteRequest,
    object: JsonObject,
  ) => Promise<readonly FieldError[]>;
  readonly validateStatusUpdate?: (
    registry: Registry,
    request: WriteRequest,
    object: JsonObject,
    old: JsonObject,
  ) => Promise<readonly FieldError[]>;
  readonly afterDelete?: (registry: Registry, resource: ResourceInfo, object: JsonObject) => Promise<void>;
}

export const noAllocation: Allocation = { release: () => Promise.resolve(), commit: () => Promise.resolve() };

const serviceHooks: KindHooks = {
  allocate: ({ services }, { resource, dryRun }, object, old) =>
    old === undefined
      ? services.allocateForCreate(resource, object, dryRun)
      : services.allocateForUpdate(resource, object, old, { dryRun }),
  afterDelete: ({ services }, resource, object) => services.releaseAll(resource, object),
};

const claimHooks: KindHooks = {
  validateCreate: ({ store }, request, object) => adminRequestErrors(store, request, object),
  validateStatusUpdate: ({ store }, request, object, old) => adminAllocationErrors(store, request, object, old),
};

const certificateRequestHooks: KindHooks = {
  validateCreate: (_registry, _request, object) => Promise.resolve(keyPossessionErrors(object)),
};

const hooks: ReadonlyMap<string, KindHooks> = new Map([
  ["/services", serviceHooks],
  ["certificates.k8s.io/podcertificaterequests", certificateRequestHooks],
  ["resource.k8s.io/resourceclaims", claimHooks],
  ["resource.k8s.io/resourceclaimtemplates", claimHooks],
]);

export function hooksFor({ group, resource }: ResourceInfo): KindHooks {
  return hooks.get(`${group}/${resource}`) ?? {};
}
