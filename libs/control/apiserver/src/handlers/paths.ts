// Serves the non-resource paths, such as health, version and metrics. Discovery and OpenAPI have their own files.
import { previousKubernetesVersion, type ServedRelease } from "@triarch/api";
import { heartbeatsParameter, kubernetesVersion, methodNotAllowed, StatusError } from "@triarch/apimachinery";
import type { ServiceAccountTokens } from "@triarch/auth";
import { holderReportPath } from "@triarch/failover";
import type { Platform } from "@triarch/platform";
import {
  healthReport,
  type HealthCheck,
  protobufContentType,
  type Registry as MetricsRegistry,
} from "@triarch/telemetry";
import { parseAccept } from "../codec/accept.ts";
import type { HolderStore } from "../registry/holder-store.ts";
import { type ApiResponse, type ApiRequest, jsonResponse, textResponse } from "../request/response.ts";
import { discoveryResponse, type DiscoveryParts } from "./discovery.ts";
import type { HeartbeatStreams } from "./heartbeats.ts";
import { handleHolderReport } from "./holder-report.ts";
import { openApiResponse } from "./openapi.ts";

export interface PathsOptions extends DiscoveryParts {
  readonly serviceAccountTokens: Pick<ServiceAccountTokens, "openIdConfiguration" | "jwks">;
  readonly metrics: MetricsRegistry;
  /** The pages below `/metrics/`, by name. */
  readonly metricsPages: ReadonlyMap<string, () => string | Promise<string>>;
  /** Under `/debug/`. */
  readonly debug: (path: string, query: URLSearchParams) => ApiResponse | undefined;
  readonly livez: readonly HealthCheck[];
  readonly readyz: readonly HealthCheck[];
  readonly heartbeats?: Pick<HeartbeatStreams, "subscribe">;
  readonly buildDate: string;
  readonly holders: HolderStore;
}

export type PathHandler = (request: ApiRequest) => Promise<ApiResponse>;

const rootPaths = [
  "/.well-known/openid-configuration",
  "/api",
  "/api/v1",
  "/apis",
  "/healthz",
  "/livez",
  "/metrics",
  "/metrics/slis",
  "/openapi/v2",
  "/openapi/v3",
  "/openid/v1/jwks",
  "/readyz",
  "/version",
];
/** Paths that accept any method. Kubernetes checks the method only for discovery, version and key documents. */
const anyMethod = /^\/($|healthz|livez|readyz|metrics|openapi|debug|apis(\/[^/]+)?$)/;
const jwksPath = "/openid/v1/jwks";

export function pathHandler(platform: Platform, options: PathsOptions): PathHandler {
  return async (request) => {
    if (request.path === holderReportPath) return handleHolderReport(options.holders, request);
    const path = request.path.length > 1 ? request.path.replace(/\/+$/, "") : request.path;
    const response = await responseFor(platform, path, request, options);
    if (response === undefined) return textResponse("404 page not found\n", 404);
    if (request.method !== "GET" && !anyMethod.test(path)) throw new StatusError(methodNotAllowed());
    return response;
  };
}

async function responseFor(
  platform: Platform,
  path: string,
  request: ApiRequest,
  options: PathsOptions,
): Promise<ApiResponse | undefined> {
  const [, first = "", second = ""] = path.split("/");
  switch (first) {
    case "":
      return jsonResponse({ paths: rootPaths });
    case "version":
      return second === "" ? jsonResponse(versionDocument(options.buildDate, request.release)) : undefined;
    case "livez":
    case "readyz":
    case "healthz": {
      const stream = wantsHeartbeats(path, request) ? options.heartbeats?.subscribe() : undefined;
      if (stream !== undefined) return stream;
      const checks = first === "readyz" ? options.readyz : options.livez;
      return healthResponse(first, path.slice(first.length + 2), checks, request.query);
    }
    case "debug":
      return options.debug(path, request.query);
    case "metrics": {
      if (second === "" && prefersProtobuf(request.headers.accept))
        return { ...textResponse(""), body: await options.metrics.protobuf(), contentType: protobufContentType };
      const text =
        second === "" ? options.metrics.metrics() : options.metricsPages.get(path.slice("/metrics/".length))?.();
      return text === undefined ? undefined : { ...textResponse(await text), contentType: options.metrics.contentType };
    }
    case ".well-known":
    case "openid":
      return issuerResponse(path, options);
    case "openapi":
      return openApiResponse(platform, path, request, options);
    case "api":
    case "apis":
      return discoveryResponse(platform, path, request, options);
    default:
      return undefined;
  }
}

/** An anonymous client may check readiness, but not hold a connection open for it. */
function wantsHeartbeats(path: string, { method, query, user }: ApiRequest): boolean {
  return path === "/readyz" && method === "GET" && query.has(heartbeatsParameter) && user.name !== "system:anonymous";
}

/** Serves the OpenID discovery document and keys, with which other systems verify service account tokens. */
async function issuerResponse(path: string, options: PathsOptions): Promise<ApiResponse | undefined> {
  const { serviceAccountTokens: tokens, serverAddress } = options;
  if (path === "/.well-known/openid-configuration") {
    return jsonResponse(tokens.openIdConfiguration(`https://${serverAddress()}${jwksPath}`));
  }
  return path === jwksPath ? jsonResponse(await tokens.jwks(), 200, "application/jwk-set+json") : undefined;
}

function healthResponse(
  name: string,
  only: string,
  all: readonly HealthCheck[],
  query: URLSearchParams,
): ApiResponse | undefined {
  const excluded = new Set(only === "" ? query.getAll("exclude") : []);
  const checks = all.filter((check) => (only === "" || check.name === only) && !excluded.has(check.name));
  if (only !== "" && checks.length === 0) return undefined;
  const { statusCode, body } = healthReport(name, checks);
  if (statusCode !== 200 || !query.has("verbose")) return textResponse(body, statusCode);
  const lines = all
    .filter((check) => only === "" || check.name === only)
    .map((check) => `[+]${check.name} ${excluded.delete(check.name) ? "excluded: " : ""}ok`);
  const unknown = [...excluded].map((name) => JSON.stringify(name)).join(",");
  if (unknown !== "") lines.push(`warn: some health checks cannot be excluded: no matches for ${unknown}`);
  return textResponse(`${lines.join("\n")}\n${name} check passed\n`);
}

function versionDocument(buildDate: string, release: ServedRelease | undefined): object {
  const { major, minor, gitVersion } = release === "previous" ? previousKubernetesVersion : kubernetesVersion;
  return {
    major,
    minor,
    emulationMajor: major,
    emulationMinor: minor,
    minCompatibilityMajor: major,
    minCompatibilityMinor: String(Number(minor) - 1),
    gitVersion,
    gitCommit: "",
    gitTreeState: "clean",
    buildDate,
    goVersion: "",
    compiler: `node ${process.version}`,
    platform: `${process.platform}/${process.arch === "x64" ? "amd64" : process.arch}`,
  };
}

/** Prometheus asks for it first if it scrapes native histograms. */
function prefersProtobuf(accept = ""): boolean {
  const [first] = parseAccept(accept);
  return first?.mediaType === "application/vnd.google.protobuf" && first.parameters.get("encoding") === "delimited";
}
