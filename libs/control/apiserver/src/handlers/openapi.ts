// The OpenAPI documents over HTTP. They are built in short slices and sent in parts, so other requests keep running.
import {
  openApiDocumentInStages,
  openApiIndexInStages,
  openApiV2InStages,
  type ResourceInfo,
  type Stages,
} from "@triarch/api";
import { serialQueue } from "@triarch/base";
import { perPlatform, type Platform } from "@triarch/platform";
import { forward } from "../aggregation/forward.ts";
import { parseAccept } from "../codec/accept.ts";
import { joined, listPartBytes } from "../codec/part-buffers.ts";
import { type ApiResponse, type ApiRequest, jsonResponse, jsonType, type PartedBody } from "../request/response.ts";
import { pauseWhenDue, runStages } from "../request/pause.ts";
import { type DiscoveryParts, unlessKnown } from "./discovery.ts";

const openApiPrefix = "/openapi/v3/";
/** Clients may request this type with an `@`. The response uses a dot, because Go cannot parse the `@` there. */
const openApiV2Protobuf = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf";
const openApiV2Types: Readonly<Record<string, string>> = {
  "application/json": jsonType,
  "application/com.github.proto-openapi.spec.v2@v1.0+protobuf": openApiV2Protobuf,
  [openApiV2Protobuf]: openApiV2Protobuf,
};
/** A document that is requested by its hash is immutable, so it may be cached for a year. */
const keptSeconds = 365 * 24 * 3_600;
const buildSliceMs = 2;

/** @returns undefined if the document does not exist */
export async function openApiResponse(
  platform: Platform,
  path: string,
  request: ApiRequest,
  { customResources, remoteApis }: Pick<DiscoveryParts, "customResources" | "remoteApis">,
): Promise<ApiResponse | undefined> {
  const [, , , , group = "", version = ""] = path.split("/");
  const elsewhere = path.startsWith(`${openApiPrefix}apis/`) ? await remoteApis.find(group, version) : undefined;
  if (elsewhere !== undefined) return forward(platform, remoteApis, elsewhere, request);
  const added = await customResources.all();
  if (path === "/openapi/v2") return openApiV2Response(platform, request, added);
  if (path === "/openapi/v3") {
    const remote = await remoteApis.versions();
    return jsonResponse(
      await buildQueuesOf(platform).v3(() =>
        build(platform, openApiIndexInStages(added, remote, request.release, platform.version)),
      ),
    );
  }
  if (!path.startsWith(openApiPrefix)) return undefined;
  const document = await buildQueuesOf(platform).v3(() =>
    build(
      platform,
      openApiDocumentInStages(path.slice(openApiPrefix.length), added, request.release, platform.version),
    ),
  );
  if (document === undefined) return undefined;
  const { hash, jsonParts } = document;
  const wanted = request.query.get("hash");
  if (wanted !== null && wanted !== hash) {
    const headers = { location: `${path}?hash=${hash}` };
    return { kind: "document", statusCode: 301, contentType: jsonType, body: "", headers };
  }
  const body = partedBody(jsonParts);
  const kept = wanted === null ? {} : { "cache-control": `public, immutable, max-age=${keptSeconds}` };
  return unlessKnown(request, { kind: "document", statusCode: 200, contentType: jsonType, body, headers: kept }, hash);
}

/** Concurrent requests wait for one build and then find its result cached. Their seats bound the queue. */
const buildQueuesOf = perPlatform(() => ({ v2: serialQueue(), v3: serialQueue() }));

/** Sends protobuf only if the client names it, as client-go does. */
async function openApiV2Response(
  platform: Platform,
  request: ApiRequest,
  added: readonly ResourceInfo[],
): Promise<ApiResponse> {
  const { jsonParts, messageParts, hash } = await buildQueuesOf(platform).v2(() =>
    build(platform, openApiV2InStages(added, request.release)),
  );
  const accepted = parseAccept(request.headers.accept ?? "").find(
    ({ mediaType }) => mediaType in openApiV2Types,
  )?.mediaType;
  const contentType = openApiV2Types[accepted ?? jsonType] ?? jsonType;
  const body = partedBody(contentType === openApiV2Protobuf ? messageParts : jsonParts);
  return unlessKnown(request, { kind: "document", statusCode: 200, contentType, body }, hash);
}

function build<T>(platform: Platform, stages: Stages<T>): Promise<T> {
  return runStages(stages, pauseWhenDue(platform, buildSliceMs));
}

/** Regroups the pieces of a document into parts of one size, with a pause after each. */
function partedBody(pieces: readonly Uint8Array[]): PartedBody {
  return {
    *parts() {
      let pending: Uint8Array[] = [];
      let sizeBytes = 0;
      for (const piece of pieces) {
        for (let offset = 0; offset < piece.length;) {
          const slice = piece.subarray(offset, offset + listPartBytes - sizeBytes);
          pending.push(slice);
          offset += slice.length;
          sizeBytes += slice.length;
          if (sizeBytes < listPartBytes) continue;
          yield joined(pending, sizeBytes);
          yield new Uint8Array(0);
          [pending, sizeBytes] = [[], 0];
        }
      }
      if (sizeBytes > 0) yield joined(pending, sizeBytes);
    },
  };
}
