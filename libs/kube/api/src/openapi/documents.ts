// OpenAPI v3: an index of one document per group version, each made on first use and kept as text; the bound on what is
// kept is the number of served group versions. The index carries hashes, so all documents are made for its first answer.
// OpenAPI v2: one document for all of them, in two forms.
import { hex } from "@triarch/base";
import { exactJson, type JsonObject, kubernetesVersion } from "@triarch/apimachinery";
import { finish, type Stages } from "../apply/stages.ts";
import { contentHash } from "../schema/content-hash.ts";
import type { ResourceInfo } from "../schema/resource-info.ts";
import type { RemoteVersion } from "../discovery/remote-versions.ts";
import { apiVersionOf, resources } from "../schema/resources.ts";
import { componentSchemas } from "./components.ts";
import { customSchemas } from "./custom-schemas.ts";
import { referencedTypes, resourcePaths } from "./operations.ts";
import { openApiV2 } from "./v2-document.ts";
import { openApiV2Message } from "./v2-protobuf.ts";

export interface OpenApiDocument {
  /** JSON */
  readonly text: string;
  /** Changes when the text does; goes into the index's URLs and may serve as an entity tag. */
  readonly hash: string;
}

export interface OpenApiV2Document extends OpenApiDocument {
  /** gnostic's `openapi.v2.Document` */
  readonly message: Uint8Array;
}

/** Resources of definitions, beside those that are always there. */
type Added = readonly ResourceInfo[];

const documents = new Map<string, OpenApiDocument>();
/** As long as the definitions behind it stay as they are. Bound: one for each group version that is or was there. */
const customDocuments = new Map<string, OpenApiDocument & { readonly of: Added }>();
let v2: (OpenApiV2Document & { readonly of: Added }) | undefined;

/** `GET /openapi/v3`. @param remote documents of other API servers: only they know the hashes */
export function openApiIndex(added: Added = [], remote: readonly RemoteVersion[] = []): JsonObject {
  return finish(openApiIndexInStages(added, remote));
}

/** `openApiIndex` with a stage for each group version. */
export function* openApiIndexInStages(added: Added, remote: readonly RemoteVersion[]): Stages<JsonObject> {
  const paths: (readonly [string, JsonObject])[] = [];
  for (const path of [...servedPaths(resources), ...servedPaths(added)]) {
    const hash = openApiDocument(path, added)?.hash ?? "";
    paths.push([path, { serverRelativeURL: `/openapi/v3/${path}?hash=${hash}` }]);
    yield;
  }
  const elsewhere = remote.map(({ group, version }) => {
    const path = `apis/${group}/${version}`;
    return [path, { serverRelativeURL: `/openapi/v3/${path}` }] as const;
  });
  return { paths: Object.fromEntries([...paths, ...elsewhere]) };
}

/**
 * `GET /openapi/v3/PATH`.
 *
 * @param path `api/v1` or `apis/GROUP/VERSION`, without a leading slash
 * @returns `undefined` for a group version that is not served
 */
export function openApiDocument(path: string, added: Added = []): OpenApiDocument | undefined {
  const known = documents.get(path);
  if (known !== undefined) return known;
  const of = added.filter((info) => documentPath(info) === path);
  if (of.length > 0) return customDocument(path, of);
  if (!servedPaths(resources).includes(path)) return undefined;
  const document = documentOf(buildDocument(path, resources));
  documents.set(path, document);
  return document;
}

function customDocument(path: string, of: Added): OpenApiDocument {
  const known = customDocuments.get(path);
  if (known !== undefined && isSame(known.of, of)) return known;
  const document = { ...documentOf(buildDocument(path, of)), of };
  customDocuments.set(path, document);
  return document;
}

function isSame(left: Added, right: Added): boolean {
  return left.length === right.length && left.every((info, i) => info === right[i]);
}

function documentOf(document: JsonObject): OpenApiDocument {
  const text = exactJson(document);
  return { text, hash: hex(contentHash(text)).toUpperCase() };
}

/** `GET /openapi/v2`, made on first use and after each change of the definitions. */
export function openApiV2Document(added: Added = []): OpenApiV2Document {
  return finish(openApiV2InStages(added));
}

/** `openApiV2Document` with a stage for each group version and for each of the two encodings. */
export function* openApiV2InStages(added: Added): Stages<OpenApiV2Document> {
  if (v2 !== undefined && isSame(v2.of, added)) return v2;
  const document = yield* openApiV2(plainDocuments(added));
  yield;
  const json = documentOf(document);
  yield;
  v2 = { ...json, message: openApiV2Message(document), of: added };
  return v2;
}

function* plainDocuments(added: Added): Generator<JsonObject> {
  for (const infos of [resources, added]) for (const path of servedPaths(infos)) yield buildDocument(path, infos, true);
}

function servedPaths(infos: readonly ResourceInfo[]): readonly string[] {
  return [...new Set(infos.map(documentPath))];
}

function documentPath(info: { readonly group: string; readonly version: string }): string {
  return info.group === "" ? `api/${info.version}` : `apis/${apiVersionOf(info)}`;
}

/** @param isPlain for OpenAPI v2 */
function buildDocument(path: string, infos: readonly ResourceInfo[], isPlain = false): JsonObject {
  const served = infos.filter((info) => documentPath(info) === path);
  const paths = Object.assign({}, ...served.map((info) => resourcePaths(`/${path}`, info))) as Record<
    string,
    JsonObject
  >;
  return {
    openapi: "3.0.0",
    info: { title: "Kubernetes", version: kubernetesVersion.gitVersion },
    paths,
    components: {
      schemas: {
        ...componentSchemas(served.flatMap(referencedTypes)),
        ...(Object.assign({}, ...served.map((info) => customSchemas(info, isPlain))) as JsonObject),
      },
    },
  };
}
