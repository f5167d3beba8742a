// The types that handlers share: the server's components, and a request for a served resource.
import { apiVersionOf, type ResourceInfo } from "@triarch/api";
import { StatusError } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { Dispatcher } from "undici";
import type { RemoteApis } from "../aggregation/remote-apis.ts";
import type { MetricsApi } from "../resource-metrics/metrics-api.ts";
import type { ApiRequest, ApiResponse } from "../request/response.ts";
import type { ExpectedKind } from "../codec/body.ts";
import { isSmallBody } from "../registry/large-objects.ts";
import type { EncodeElsewhere } from "../codec/encode-item.ts";
import type { ViewOptions } from "../codec/encode.ts";
import type { FaultSource } from "../request/fault-source.ts";
import type { ResourceRequest } from "../request/request-info.ts";
import type { Identity } from "../identity/identity.ts";
import { rejectionOf } from "../identity/rejection.ts";
import type { KubeletAccess } from "../kubelet/kubelet-access.ts";
import { fieldManagerOf } from "../codec/write-options.ts";
import type { Registry, WriteRequest } from "../registry/registry.ts";

export interface Api {
  readonly platform: Platform;
  readonly registry: Registry;
  readonly identity: Identity;
  /** Undefined if this server has no client certificate for kubelets, and so cannot read logs. */
  readonly kubelets: KubeletAccess | undefined;
  readonly remoteApis: RemoteApis;
  /** Undefined on a server that cannot reach kubelets. */
  readonly metricsApi?: MetricsApi | undefined;
  /** Connections to pods and services that are proxied. */
  readonly proxyDispatcher: Dispatcher;
  readonly logger: Logger;
  /** Absent on the threads that it runs. */
  readonly largeObjects?: LargeObjects | undefined;
  /** To the store's farthest voter. It is 0 on a LAN. */
  readonly quorumDistanceMs?: (() => number) | undefined;
  /** Only a test's server has it. */
  readonly faults?: FaultSource | undefined;
}

export type Handler = (call: ResourceCall) => Promise<ApiResponse>;

/** Moves the work on objects with many values off the main thread. */
export interface LargeObjects {
  /** Runs the call's handler here or on another thread. */
  handle(call: ResourceCall, handler: Handler): Promise<ApiResponse>;
  encoderFor(call: ResourceCall): EncodeElsewhere;
}

export function runHandler(call: ResourceCall, handler: Handler): Promise<ApiResponse> {
  return call.api.largeObjects?.handle(call, handler) ?? handler(call);
}

export interface ResourceCall {
  readonly api: Api;
  readonly request: ApiRequest;
  readonly info: ResourceRequest;
  readonly resource: ResourceInfo;
  /** Takes the place of `checkMayCreate` on a thread that has no authorizer. */
  readonly mayCreate?: () => Promise<void>;
}

export function kindOf(resource: ResourceInfo): ExpectedKind {
  const { kind, typeName, custom } = resource;
  return { apiVersion: apiVersionOf(resource), kind, typeName, ...(custom === undefined ? {} : { custom }) };
}

export function viewOptions({ api, request }: ResourceCall): ViewOptions {
  return { nowMs: api.registry.clock.nowMs(), includeObject: request.query.get("includeObject") ?? "" };
}

/** An update that creates the object also needs permission to create. @throws StatusError 403 */
export async function checkMayCreate({ api, request, info, resource, mayCreate }: ResourceCall): Promise<void> {
  if (mayCreate !== undefined) return mayCreate();
  const { namespace, name, subresource } = info;
  const what = { apiGroup: resource.group, resource: resource.resource, subresource, namespace, name };
  const attributes = { kind: "resource", verb: "create", ...what } as const;
  const decision = await api.identity.authorizers.decide(request.user, attributes, () => ({ version: info.version }));
  if (!decision.allowed) throw new StatusError(rejectionOf(api.identity, request.user, attributes, decision));
}

export function writeRequest({ request, info, resource }: ResourceCall, dryRun: boolean): WriteRequest {
  return {
    resource,
    namespace: info.namespace,
    user: request.user,
    verb: info.verb,
    subresource: info.subresource,
    fieldManager: fieldManagerOf(request),
    dryRun,
    isSmall: resource.custom === undefined && isSmallBody(request),
    warnings: request.warnings,
    auditAnnotations: request.auditAnnotations,
    release: request.release,
  };
}
