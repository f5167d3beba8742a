// What every write needs: storage, admission, a clock and a random source.
import type { Platform } from "@triarch/platform";
import type { Registry as MetricsRegistry } from "@triarch/telemetry";
import type { ResourceInfo, ServedRelease } from "@triarch/api";
import type { JsonObject, MutableObject } from "@triarch/apimachinery";
import type { UserInfo } from "@triarch/auth";
import type { Clock, Rng } from "@triarch/base";
import type { Admission } from "../admission/admission.ts";
import type { ServiceAllocator } from "../services/service-allocator.ts";
import type { Fence, ResourceStore } from "@triarch/api-storage";
import type { DynamicOptions } from "../admission/dynamic-plugins.ts";
import type { Conversions } from "../resources/conversions.ts";
import type { CustomResources } from "../resources/custom-resources.ts";

export interface Registry {
  readonly platform: Platform;
  /** Where the server's own controllers report their workqueues. */
  readonly metrics?: MetricsRegistry;
  readonly store: ResourceStore;
  /** Set in the registry of one fenced request. */
  readonly fence?: Fence;
  readonly clock: Clock;
  /** For generated names; never for secrets. */
  readonly rng: Rng;
  readonly newUid: () => string;
  readonly admission: Admission;
  /** The parts of `admission`, for a thread that runs the policies and webhooks itself. */
  readonly splitAdmission?: {
    readonly before: Admission;
    readonly after: Admission;
    readonly dynamicNames: readonly string[];
    readonly options: DynamicOptions;
  };
  readonly services: ServiceAllocator;
  readonly customResources: CustomResources;
  readonly conversions: Conversions;
}

/** The parts common to all write requests. */
export interface WriteRequest {
  readonly resource: ResourceInfo;
  /** Empty for cluster-scoped resources. */
  readonly namespace: string;
  readonly user: UserInfo;
  /** See `AdmissionRequest.verb`. */
  readonly verb?: string;
  /** Empty for the main resource. */
  readonly subresource: string;
  /** The manager of the fields that the write changes. If undefined, the object's managed fields are already final. */
  readonly fieldManager: string | undefined;
  readonly dryRun: boolean;
  /** The request can only add a few values, so its object need not be measured. See large-objects.ts. */
  readonly isSmall?: boolean;
  /** Messages for `Warning` headers. */
  readonly warnings: string[];
  /** Absent if the request is not audited. */
  readonly auditAnnotations?: Map<string, string>;
  /** Default: the current one. */
  readonly release?: ServedRelease | undefined;
}

/** An object as it is after a write; `created` decides between 200 and 201. */
export interface WriteResult {
  readonly object: JsonObject;
  readonly created: boolean;
}

/** Removes fields that only the server sets. */
export function dropServerFields(meta: MutableObject): void {
  delete meta["resourceVersion"];
  delete meta["selfLink"];
}

/** More than the `Warning` headers of one response can hold. */
const warningsMax = 1_000;

export function addWarnings(warnings: string[], texts: readonly string[] = []): void {
  warnings.push(...texts.slice(0, warningsMax));
}
