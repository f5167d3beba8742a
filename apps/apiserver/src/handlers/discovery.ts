// Discovery and OpenAPI over HTTP: which form of a document a client asks for, and whether it has that document already.
import { createHash } from "node:crypto";
import {
  aggregatedDiscovery,
  coreVersions,
  exactJson,
  groupDocument,
  groupList,
  type JsonObject,
  openApiDocument,
  openApiIndexInStages,
  openApiV2InStages,
  type ResourceInfo,
  resourceList,
} from "@triarch/api";
import { serialQueue } from "@triarch/base";
import { forward } from "../aggregation/forward.ts";
import type { RemoteApis } from "../aggregation/remote-apis.ts";
import type { MetricsApi } from "../resource-metrics/metrics-api.ts";
import { parseAccept } from "../codec/accept.ts";
import { pauseWhenDue, runStages } from "../request/pause.ts";
import type { CustomResources } from "../resources/custom-resources.ts";
import { type Answer, type ApiRequest, type DocumentAnswer, jsonAnswer, jsonType } from "../request/answer.ts";

const aggregatedGroup = "apidiscovery.k8s.io";
/** Of aggregated discovery; they differ in nothing but the name. */
const aggregatedVersions: readonly string[] = ["v2", "v2beta1"];
const openApiPrefix = "/openapi/v3/";
/** Clients may ask with an `@`; the answer has none, because Go cannot parse it there. */
const openApiV2Protobuf = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf";
const openApiV2Types: Readonly<Record<string, string>> = {
  "application/json": jsonType,
  "application/com.github.proto-openapi.spec.v2@v1.0+protobuf": openApiV2Protobuf,
  [openApiV2Protobuf]: openApiV2Protobuf,
};
/** A document that is asked for by its hash never changes: it may be kept for a year. */
const keptSeconds = 365 * 24 * 3_600;

export interface DiscoveryParts {
  /** `host:port` as in `/api`. */
  readonly serverAddress: () => string;
  readonly customResources: Pick<CustomResources, "all">;
  readonly remoteApis: RemoteApis;
  /** Undefined on a server that cannot reach kubelets. */
  readonly metricsApi?: MetricsApi | undefined;
}

/** @param path below `/api` or `/apis`. @returns undefined for what is not there */
export async function discoveryAnswer(
  path: string,
  request: ApiRequest,
  { serverAddress, customResources, remoteApis, metricsApi }: DiscoveryParts,
): Promise<Answer | undefined> {
  const [root, group = "", version, ...rest] = path.split("/").slice(1);
  if (rest.length > 0) return undefined;
  const elsewhere = root === "api" || version === undefined ? undefined : await remoteApis.find(group, version);
  if (elsewhere !== undefined) return forward(remoteApis, elsewhere, request);
  if (root === "apis" && metricsApi?.serves({ group, version }) === true) return metricsApi.resourceList();
  const added = root === "api" ? [] : await customResources.all();
  const remote = root === "api" ? [] : await remoteApis.versions().then((all) => metricsApi?.addTo(all) ?? all);
  if (group === "") {
    const top = root === "api" ? "api" : "apis";
    const aggregated = aggregatedVersionOf(request.headers.accept);
    if (aggregated !== undefined) {
      const document = { ...aggregatedDiscovery(top, added, remote), apiVersion: `${aggregatedGroup}/${aggregated}` };
      return aggregatedAnswer(document, aggregated, request);
    }
    return jsonAnswer(top === "api" ? coreVersions(serverAddress()) : groupList(added, remote));
  }
  const document =
    root === "api"
      ? coreResources(group, version)
      : version === undefined
        ? groupDocument(group, added, remote)
        : resourceList(group, version, added);
  return document === undefined ? undefined : jsonAnswer(document);
}

function coreResources(version: string, rest: string | undefined) {
  return rest === undefined ? resourceList("", version) : undefined;
}

function aggregatedAnswer(document: JsonObject, version: string, request: ApiRequest): Answer {
  const body = exactJson(document);
  const hash = createHash("sha512").update(body).digest("hex").toUpperCase();
  const contentType = `application/json;g=${aggregatedGroup};v=${version};as=APIGroupDiscoveryList`;
  return unlessKnown(request, { kind: "document", statusCode: 200, contentType, body }, hash);
}

/** Aggregated discovery stands in the Accept header before plain JSON when the client prefers it. */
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

/** @returns undefined for what is not there */
export async function openApiAnswer(
  path: string,
  request: ApiRequest,
  { customResources, remoteApis }: Pick<DiscoveryParts, "customResources" | "remoteApis">,
): Promise<Answer | undefined> {
  const [, , , , group = "", version = ""] = path.split("/");
  const elsewhere = path.startsWith(`${openApiPrefix}apis/`) ? await remoteApis.find(group, version) : undefined;
  if (elsewhere !== undefined) return forward(remoteApis, elsewhere, request);
  const added = await customResources.all();
  if (path === "/openapi/v2") return openApiV2Answer(request, added);
  if (path === "/openapi/v3") {
    const remote = await remoteApis.versions();
    return jsonAnswer(await runStages(openApiIndexInStages(added, remote), pauseWhenDue()));
  }
  if (!path.startsWith(openApiPrefix)) return undefined;
  const document = openApiDocument(path.slice(openApiPrefix.length), added);
  if (document === undefined) return undefined;
  const { text: body, hash } = document;
  const wanted = request.query.get("hash");
  if (wanted !== null && wanted !== hash) {
    const headers = { location: `${path}?hash=${hash}` };
    return { kind: "document", statusCode: 301, contentType: jsonType, body: "", headers };
  }
  const kept = wanted === null ? {} : { "cache-control": `public, immutable, max-age=${keptSeconds}` };
  return unlessKnown(request, { kind: "document", statusCode: 200, contentType: jsonType, body, headers: kept }, hash);
}

/** Concurrent requests wait for one build and then find its result cached. Their seats bound the queue. */
const oneV2BuildAtATime = serialQueue();

/** Protobuf only for those who name it: it is what client-go takes, and nothing a person reads. */
async function openApiV2Answer(request: ApiRequest, added: readonly ResourceInfo[]): Promise<Answer> {
  const { text, message, hash } = await oneV2BuildAtATime(() => runStages(openApiV2InStages(added), pauseWhenDue()));
  const asked = parseAccept(request.headers.accept ?? "").find(
    ({ mediaType }) => mediaType in openApiV2Types,
  )?.mediaType;
  const contentType = openApiV2Types[asked ?? jsonType] ?? jsonType;
  const body = contentType === openApiV2Protobuf ? message : text;
  return unlessKnown(request, { kind: "document", statusCode: 200, contentType, body }, hash);
}

/** 304 where the client says that it has the document of this hash. */
function unlessKnown(request: ApiRequest, answer: DocumentAnswer, hash: string): DocumentAnswer {
  const etag = `"${hash}"`;
  const headers = { ...answer.headers, etag, vary: "Accept" };
  const known = (request.headers["if-none-match"] ?? "").split(",").map((tag) => tag.trim().replace(/^W\//, ""));
  if (!known.includes(etag) && !known.includes("*")) return { ...answer, headers };
  return { ...answer, statusCode: 304, body: "", headers };
}
