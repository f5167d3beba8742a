// The filter chain: authentication, audit, impersonation, flow control, authorization. Measures and logs each request once.
import type { ServedRelease } from "@triarch/api";
import {
  failure,
  type FailureStatus,
  internalError,
  standbyPath,
  StatusError,
  unauthorized,
} from "@triarch/apimachinery";
import { nodeNameOf, type RequestAttributes, type UserInfo } from "@triarch/auth";
import type { Clock } from "@triarch/base";
import { holderReportPath } from "@triarch/failover";
import type { Logger } from "@triarch/telemetry";
import type { Audit, AuditedRequest } from "../audit/audit.ts";
import type { Fairness, FairRequest } from "../flow-control/fairness.ts";
import { checkTimeout } from "../flow-control/request-limits.ts";
import type { Api } from "../handlers/api.ts";
import { handleExtension } from "../handlers/extension-routes.ts";
import type { PathHandler } from "../handlers/paths.ts";
import { handleResource } from "../handlers/resources.ts";
import type { RequestDetails } from "../identity/access-review-spec.ts";
import { impersonate } from "../identity/impersonation.ts";
import { wantedUser } from "../identity/impersonation-headers.ts";
import { rejectionOf } from "../identity/rejection.ts";
import { StorageError } from "@triarch/api-storage";
import { StandbyChanges } from "../handlers/standby-changes.ts";
import { isExtensionPath, type RouteExtension } from "../request/extension.ts";
import type { ApiResponse, ApiRequest } from "../request/response.ts";
import { failureResponse } from "../codec/encode.ts";
import { expectedStatus, statusOfStorageError, withoutUnsafeRetry } from "../request/failures.ts";
import type { Handle, Handled, Identify, RawRequest } from "../request/raw-request.ts";
import { indentResponse, wantsIndentation } from "../codec/indent-json.ts";
import { acceptFencedPaths, fencedApi } from "./fencing.ts";
import { requestKindOf } from "./inflight-requests.ts";
import type { RequestMetrics } from "./request-metrics.ts";
import { attributesOf, parseRequestInfo, type RequestInfo } from "../request/request-info.ts";

export interface RequestHandlerOptions {
  readonly api: Api;
  readonly paths: PathHandler;
  readonly extension?: RouteExtension | undefined;
  /** Default: the current one. */
  readonly release?: () => ServedRelease;
  /** Priority and fairness runs after authentication and before authorization. */
  readonly fairness: Pick<Fairness, "run">;
  /** Undefined: auditing is off. */
  readonly audit: Audit | undefined;
  readonly metrics: RequestMetrics;
  readonly clock: Clock;
  readonly logger: Logger;
}

export function requestHandler(options: RequestHandlerOptions): Handle {
  return acceptFencedPaths(filterChain(options));
}

function filterChain(options: RequestHandlerOptions): Handle {
  const standbyChanges = new StandbyChanges();
  return async (raw) => {
    const startedMs = options.clock.monotonicMs();
    const { pathname, searchParams } = splitUrl(raw.url);
    const warnings: string[] = [];
    let info: RequestInfo = { kind: "path", verb: raw.method.toLowerCase(), path: pathname };
    let user: UserInfo | undefined;
    let audited: AuditedRequest | undefined;
    const auditAnnotations = new Map<string, string>();
    let queuedMs = 0;
    let isExecuted = false;
    const work = async (): Promise<ApiResponse> => {
      info = parseRequestInfo(raw.method, pathname, searchParams);
      const attributes = attributesOf(info, searchParams);
      checkTimeout(attributes, searchParams);
      try {
        user = await authenticate(options, raw, pathname);
      } finally {
        audited = options.audit?.begin({ raw, info, attributes, user, receivedMs: options.clock.nowMs() });
      }
      const wanted = wantedUser(raw.headers, raw.rawHeaders);
      if (wanted !== undefined) {
        const requestor = user;
        user = await options.api.identity.authorizers.withAuthorizer((authorizer) =>
          impersonate(authorizer, requestor, wanted, attributes),
        );
        audited?.actsAs(user);
      }
      const fair = fairRequest(raw, info, { user, attributes, query: searchParams });
      const arrivedMs = options.clock.monotonicMs();
      return await options.fairness.run(fair, () => {
        queuedMs = options.clock.monotonicMs() - arrivedMs;
        isExecuted = true;
        return execute(fair);
      });
    };
    const execute = async (fair: FairRequest): Promise<ApiResponse> => {
      const kind = requestKindOf(info.verb);
      if (kind !== undefined) options.metrics.inflight.begin(kind);
      try {
        return await serve(fair, info);
      } catch (error) {
        return failed(error);
      } finally {
        if (kind !== undefined) options.metrics.inflight.end(kind);
      }
    };
    const serve = async ({ user, attributes }: FairRequest, info: RequestInfo): Promise<ApiResponse> => {
      const details = (): RequestDetails => detailsOf(info, searchParams);
      // A kubelet takes a 403 for a server that keeps no holder records, so no authorizer may give it one.
      // The handler of a standby's request authorizes it.
      const isNodePath = pathname === holderReportPath || pathname === standbyPath;
      const isOwnReport = isNodePath && nodeNameOf(user) !== undefined;
      const extension = isExtensionPath(pathname) ? options.extension : undefined;
      if (!isOwnReport && extension === undefined) await authorize(options, user, attributes, details);
      if (opensStreams(attributes, raw)) await authorize(options, user, { ...attributes, verb: "create" }, details);
      if (extension === undefined) audited?.allowed();
      const { method, url, headers, body, bodyStream, upgrade, signal } = raw;
      const request: ApiRequest = {
        method,
        url,
        path: pathname,
        query: searchParams,
        headers,
        body,
        bodyStream,
        upgrade,
        user,
        info,
        signal,
        warnings,
        auditAnnotations,
        release: options.release?.(),
      };
      if (extension !== undefined) return handleExtension(options.api, extension, request, () => audited?.allowed());
      if (pathname === standbyPath) return standbyChanges.handle(options.api, request);
      if (info.kind === "path") return options.paths(request);
      const api = raw.fencingToken === undefined ? options.api : await fencedApi(options.api, raw.fencingToken);
      return await handleResource(api, request, info);
    };
    const failed = (error: unknown): ApiResponse =>
      failureResponse(
        withoutUnsafeRetry(statusOf(error, options, raw), error, { method: raw.method, verb: info.verb }),
        raw.headers.accept,
      );
    const response = await work().catch(failed);
    audited?.responded(response, auditAnnotations);
    const elapsedMs = options.clock.monotonicMs() - startedMs;
    const code = codeOf(response);
    const isTerminated = code === 504 || (code === 429 && !isExecuted);
    options.metrics.observe({ info, code, seconds: elapsedMs / 1000, queuedSeconds: queuedMs / 1000, isTerminated });
    if (typeof raw.certificate === "object" && raw.certificate.notAfterMs !== undefined) {
      options.metrics.observeCertificate((raw.certificate.notAfterMs - options.clock.nowMs()) / 1000);
    }
    options.logger.debug(
      {
        id: raw.id,
        method: raw.method,
        url: raw.url,
        code,
        ms: Math.round(elapsedMs * 10) / 10,
        user: user?.name ?? "",
      },
      "request",
    );
    const isPretty = wantsIndentation(searchParams, raw.headers["user-agent"]) && !pathname.startsWith("/openapi/");
    return {
      response: isPretty ? indentResponse(response) : response,
      warnings: warnings.length === 0 ? [] : [...new Set(warnings)],
    } satisfies Handled;
  };
}

export function identifyUser({ identity }: Pick<Api, "identity">): Identify {
  return async ({ certificate, headers }) => {
    const result = await identity.authenticator.authenticate({ certificate, authorization: headers.authorization });
    return result.kind === "refused" || result.user.name === "system:anonymous" ? undefined : result.user.name;
  };
}

function fairRequest(
  { body, signal }: RawRequest,
  info: RequestInfo,
  { user, attributes, query }: Pick<FairRequest, "user" | "attributes" | "query">,
): FairRequest {
  return {
    user,
    attributes,
    query,
    version: info.kind === "path" ? "" : info.version,
    bodyBytes: body.byteLength,
    signal,
  };
}

function codeOf(response: ApiResponse): number {
  if (response.kind === "document") return response.statusCode;
  return response.kind === "upgrade" ? 101 : (response.statusCode ?? 200);
}

/** A WebSocket's handshake is always a GET: read permission alone must not allow running commands. */
function opensStreams(attributes: RequestAttributes, { upgrade }: RawRequest): boolean {
  if (upgrade === undefined || attributes.kind !== "resource") return false;
  const { apiGroup, resource, subresource, verb } = attributes;
  if (apiGroup !== "" || resource !== "pods" || verb !== "get") return false;
  return subresource === "exec" || subresource === "attach" || subresource === "portforward";
}

async function authenticate({ api }: RequestHandlerOptions, raw: RawRequest, path: string): Promise<UserInfo> {
  const result = await api.identity.authenticator.authenticate({
    certificate: raw.certificate,
    authorization: raw.headers.authorization,
  });
  if (result.kind === "refused") throw new StatusError(unauthorized());
  if (result.kind === "anonymous" && !api.identity.configuredTokens.allowsAnonymous(path))
    throw new StatusError(unauthorized());
  return result.user;
}

async function authorize(
  { api: { identity } }: RequestHandlerOptions,
  user: UserInfo,
  attributes: RequestAttributes,
  details: () => RequestDetails,
): Promise<void> {
  const result = identity.authorizers.decide(user, attributes, details);
  const decision = result instanceof Promise ? await result : result;
  if (decision.allowed || (await identity.allowsAfterSync(user, attributes))) return;
  throw new StatusError(rejectionOf(identity, user, attributes, decision));
}

function detailsOf(info: RequestInfo, query: URLSearchParams): RequestDetails {
  if (info.kind === "path") return {};
  return {
    version: info.version,
    fieldSelector: query.get("fieldSelector") ?? "",
    labelSelector: query.get("labelSelector") ?? "",
  };
}

/** An unexpected error is a bug: the client gets 500 and an id that identifies the log line. */
function statusOf(error: unknown, { api, logger }: RequestHandlerOptions, raw: RawRequest): FailureStatus {
  const expected = expectedStatus(error);
  if (expected !== undefined) return expected;
  if (error instanceof StorageError) {
    return statusOfStorageError(error, { resource: { group: "", resource: "objects", kind: "Object" }, name: "" });
  }
  if (raw.signal().aborted) return failure(499, "ClientClosedRequest", "the client is gone");
  const mark = api.platform.random.uuid();
  logger.error({ id: raw.id, mark, method: raw.method, url: raw.url, error }, "request failed unexpectedly");
  return internalError(`unexpected failure, see the server's log for ${mark}`);
}

function splitUrl(url: string): { readonly pathname: string; readonly searchParams: URLSearchParams } {
  const question = url.indexOf("?");
  if (question < 0) return { pathname: url, searchParams: new URLSearchParams() };
  return { pathname: url.slice(0, question), searchParams: new URLSearchParams(url.slice(question + 1)) };
}
