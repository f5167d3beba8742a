// Serves discovery documents, with content negotiation and ETags.
import { hash } from "node:crypto";
import {
  aggregatedDiscovery,
  coreVersions,
  groupDocument,
  groupList,
  type ResourceInfo,
  resourceList,
  type ServedRelease,
} from "@triarch/api";
import { exactJson } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import { forward } from "../aggregation/forward.ts";
import type { RemoteApis } from "../aggregation/remote-apis.ts";
import type { MetricsApi } from "../resource-metrics/metrics-api.ts";
import { parseAccept } from "../codec/accept.ts";
import type { CustomResources } from "../resources/custom-resources.ts";
import { type ApiResponse, type ApiRequest, type DocumentResponse, jsonResponse } from "../request/response.ts";

const aggregatedGroup = "apidiscovery.k8s.io";
/** The versions of aggregated discovery, which have identical content. */
const aggregatedVersions: readonly string[] = ["v2", "v2beta1"];

export interface DiscoveryParts {
  /** `host:port` as in `/api`. */
  readonly serverAddress: () => string;
  readonly customResources: Pick<CustomResources, "all">;
  readonly remoteApis: RemoteApis;
  /** Undefined on a server that cannot reach kubelets. */
  readonly metricsApi?: MetricsApi | undefined;
}

/** @param path the path below `/api` or `/apis`. @returns undefined if it does not exist */
export async function discoveryResponse(
  platform: Platform,
  path: string,
  request: ApiRequest,
  { serverAddress, customResources, remoteApis, metricsApi }: DiscoveryParts,
): Promise<ApiResponse | undefined> {
  const [root, group = "", version, ...rest] = path.split("/").slice(1);
  if (rest.length > 0) return undefined;
  const { release } = request;
  const elsewhere = root === "api" || version === undefined ? undefined : await remoteApis.find(group, version);
  if (elsewhere !== undefined) return forward(platform, remoteApis, elsewhere, request);
  const metrics = root === "api" ? undefined : await metricsApi?.find({ group, version }, remoteApis, release);
  if (metrics !== undefined) return metricsApi?.resourceList(metrics);
  const added = root === "api" ? noResources : await customResources.all();
  const remote =
    root === "api"
      ? []
      : await remoteApis.versions().then((all) => [...all, ...(metricsApi?.versions(all, release) ?? [])]);
  if (group === "") {
    const top = root === "api" ? "api" : "apis";
    const aggregated = aggregatedVersionOf(request.headers.accept);
    if (aggregated !== undefined) {
      const { body, etag } = aggregatedDocument({ top, version: aggregated, added, remote, release });
      const contentType = `application/json;g=${aggregatedGroup};v=${aggregated};as=APIGroupDiscoveryList`;
      return unlessKnown(request, { kind: "document", statusCode: 200, contentType, body }, etag);
    }
    return jsonResponse(top === "api" ? coreVersions(serverAddress()) : groupList(added, remote, release));
  }
  const document =
    root === "api"
      ? coreResources(group, version, release)
      : version === undefined
        ? groupDocument(group, added, remote, release)
        : resourceList(group, version, added, (text) => hash("sha256", text, "buffer"), release);
  return document === undefined ? undefined : jsonResponse(document);
}

function coreResources(version: string, rest: string | undefined, release: ServedRelease | undefined) {
  return rest === undefined ? resourceList("", version, [], undefined, release) : undefined;
}

interface AggregatedDocument {
  /** The aggregated API servers that it was built for, as JSON. */
  readonly remoteText: string;
  readonly body: Uint8Array;
  readonly etag: string;
}

const noResources: readonly ResourceInfo[] = [];
/** By the custom resources, which are one list until a definition changes. There is one for each root, version and release. */
const aggregatedDocuments = new WeakMap<readonly ResourceInfo[], Map<string, AggregatedDocument>>();

/** Every run of kubectl or helm requests it. */
function aggregatedDocument(wanted: {
  readonly top: "api" | "apis";
  readonly version: string;
  readonly added: readonly ResourceInfo[];
  readonly remote: NonNullable<Parameters<typeof aggregatedDiscovery>[2]>;
  readonly release: ServedRelease | undefined;
}): AggregatedDocument {
  const { top, version, added, remote, release } = wanted;
  const documents = aggregatedDocuments.getOrInsertComputed(added, () => new Map());
  const [key, remoteText] = [`${top} ${version} ${release}`, exactJson(remote)];
  const known = documents.get(key);
  if (known?.remoteText === remoteText) return known;
  const apiVersion = `${aggregatedGroup}/${version}`;
  const body = Buffer.from(exactJson({ ...aggregatedDiscovery(top, added, remote, release), apiVersion }));
  const document = { remoteText, body, etag: hash("sha512", body).toUpperCase() };
  documents.set(key, document);
  return document;
}

/** A client that prefers aggregated discovery lists it before plain JSON in the Accept header. */
function aggregatedVersionOf(accept: string | undefined): string | undefined {
  for (const { mediaType, parameters } of parseAccept(accept ?? "")) {
    if (mediaType !== "application/json" && mediaType !== "*/*") continue;
    const as = parameters.get("as");
    if (as === undefined) return undefined;
    const version = parameters.get("v") ?? "";
    if (as !== "APIGroupDiscoveryList" || parameters.get("g") !== aggregatedGroup) continue;
    if (aggregatedVersions.includes(version)) return version;
  }
  return undefined;
}

/** Responds with 304 if the client's If-None-Match header has this digest. */
export function unlessKnown(request: ApiRequest, response: DocumentResponse, digest: string): DocumentResponse {
  const etag = `"${digest}"`;
  const headers = { ...response.headers, etag, vary: "Accept" };
  const known = (request.headers["if-none-match"] ?? "").split(",").map((tag) => tag.trim().replace(/^W\//, ""));
  if (!known.includes(etag) && !known.includes("*")) return { ...response, headers };
  return { ...response, statusCode: 304, body: "", headers };
}
