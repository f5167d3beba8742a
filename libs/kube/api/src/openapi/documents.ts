// OpenAPI v3 is an index and one document for each group version; OpenAPI v2 is one document, as JSON and as protobuf.
// A document is a list of cached entries (entry-cache.ts). The index carries hashes, so it needs every built-in v3 document.
import { concatBytes, utf8, utf8Text } from "@triarch/base";
import { exactJson, type JsonObject, kubernetesVersion } from "@triarch/apimachinery";
import { finish, type Stages } from "../stages.ts";
import { previousKubernetesVersion, resourcesOf, type ServedRelease } from "../schema/additions.ts";
import { contentHash } from "../schema/content-hash.ts";
import type { ResourceInfo } from "../schema/resource-info.ts";
import type { RemoteVersion } from "../discovery/remote-versions.ts";
import { customDocumentHash } from "./custom-hashes.ts";
import { documentPath, type Entry } from "./entries.ts";
import { type Entries, EntryCache, type FragmentKey, fragmentKey } from "./entry-cache.ts";
import { documentMessageParts } from "./v2-protobuf.ts";

export interface OpenApiDocument {
  /** The JSON in pieces, which other documents share. */
  readonly jsonParts: readonly Uint8Array[];
  /** Joins `jsonParts` on each access. */
  readonly text: string;
  /** Changes whenever the text does. It appears in the index's URLs and can serve as an ETag. */
  readonly hash: string;
}

export interface OpenApiV2Document extends OpenApiDocument {
  /** gnostic's `openapi.v2.Document`, in pieces. */
  readonly messageParts: readonly Uint8Array[];
  /** Joins `messageParts` on each access. */
  readonly message: Uint8Array;
}

/** Custom resources, which are served in addition to the built-in ones. */
type Added = readonly ResourceInfo[];

interface Cached<Document> {
  readonly document: Document;
  readonly keys: readonly FragmentKey[];
}

/** The documents of one release, and what they are built from. */
interface Catalog {
  readonly release: ServedRelease;
  readonly info: { readonly title: string; readonly version: string };
  readonly builtInByPath: ReadonlyMap<string, readonly ResourceInfo[]>;
  readonly v3Entries: EntryCache;
  readonly v2Entries: EntryCache;
  /** Bound: the group versions that were served at the last build. */
  readonly v3Documents: Map<string, Cached<OpenApiDocument>>;
  v2Document?: Cached<OpenApiV2Document>;
}

/** Only one is kept, because a server changes its release only in an upgrade. */
let lastCatalog: Catalog | undefined;

function catalogOf(release: ServedRelease): Catalog {
  if (lastCatalog?.release === release) return lastCatalog;
  const { gitVersion } = release === "current" ? kubernetesVersion : previousKubernetesVersion;
  lastCatalog = {
    release,
    info: { title: "Kubernetes", version: gitVersion },
    builtInByPath: Map.groupBy(resourcesOf(release), documentPath),
    v3Entries: new EntryCache("v3", release),
    v2Entries: new EntryCache("v2", release),
    v3Documents: new Map(),
  };
  return lastCatalog;
}

/**
 * `GET /openapi/v3`.
 *
 * @param remote group versions of aggregated API servers, which are listed without a hash
 */
export function openApiIndex(added: Added = [], remote: readonly RemoteVersion[] = []): JsonObject {
  return finish(openApiIndexInStages(added, remote));
}

/** `openApiIndex` in short stages. @param programVersion changes the hashes of custom groups */
export function* openApiIndexInStages(
  added: Added,
  remote: readonly RemoteVersion[],
  release: ServedRelease = "current",
  programVersion = "",
): Stages<JsonObject> {
  const catalog = catalogOf(release);
  const { builtInByPath } = catalog;
  const paths: Record<string, JsonObject> = {};
  evictV3(catalog, added);
  for (const [path, served] of [...builtInByPath, ...Map.groupBy(added, documentPath)]) {
    const builtIn = builtInByPath.get(path);
    const hash =
      builtIn === undefined
        ? yield* customDocumentHash(catalog.info.version + programVersion, served)
        : (yield* v3Document(catalog, path, builtIn)).hash;
    paths[path] = { serverRelativeURL: `/openapi/v3/${path}?hash=${hash}` };
    yield;
  }
  for (const path of remote.map(documentPath)) paths[path] = { serverRelativeURL: `/openapi/v3/${path}` };
  return { paths };
}

/**
 * `GET /openapi/v3/PATH`.
 *
 * @param path `api/v1` or `apis/GROUP/VERSION`, without a leading slash
 * @returns `undefined` for a group version that is not served
 */
export function openApiDocument(path: string, added: Added = []): OpenApiDocument | undefined {
  return finish(openApiDocumentInStages(path, added));
}

/** `openApiDocument` in short stages. */
export function* openApiDocumentInStages(
  path: string,
  added: Added,
  release: ServedRelease = "current",
  programVersion = "",
): Stages<OpenApiDocument | undefined> {
  const catalog = catalogOf(release);
  const builtIn = catalog.builtInByPath.get(path);
  if (builtIn !== undefined) return yield* v3Document(catalog, path, builtIn);
  evictV3(catalog, added);
  const served = added.filter((resource) => documentPath(resource) === path);
  if (served.length === 0) return undefined;
  const hash = yield* customDocumentHash(catalog.info.version + programVersion, served);
  return yield* v3Document(catalog, path, served, hash);
}

/** @param hash default: that of the content */
function* v3Document(
  { info, v3Entries, v3Documents }: Catalog,
  path: string,
  served: readonly ResourceInfo[],
  hash?: string,
): Stages<OpenApiDocument> {
  const keys = [hash ?? "", ...served.map(fragmentKey)];
  const cached = v3Documents.get(path);
  if (cached !== undefined && isSame(cached.keys, keys)) return cached.document;
  const entries = yield* v3Entries.entriesOf(served);
  const jsonParts = [
    utf8(`{"openapi":"3.0.0","info":${exactJson(info)},"paths":{`),
    ...members(entries.paths),
    utf8('},"components":{"schemas":{'),
    ...members(entries.schemas),
    utf8("}}}"),
  ];
  const document = documentOf(jsonParts, hash ?? hashOf(info.version, entries));
  v3Documents.set(path, { document, keys });
  return document;
}

function evictV3({ builtInByPath, v3Entries, v3Documents }: Catalog, added: Added): void {
  v3Entries.retain(added);
  const paths = new Set(added.map(documentPath));
  for (const path of v3Documents.keys()) if (!paths.has(path) && !builtInByPath.has(path)) v3Documents.delete(path);
}

/** `GET /openapi/v2`. */
export function openApiV2Document(added: Added = []): OpenApiV2Document {
  return finish(openApiV2InStages(added));
}

/** `openApiV2Document` in short stages. */
export function* openApiV2InStages(added: Added, release: ServedRelease = "current"): Stages<OpenApiV2Document> {
  const catalog = catalogOf(release);
  const { info, v2Entries, v2Document } = catalog;
  const keys = added.map(fragmentKey);
  if (v2Document !== undefined && isSame(v2Document.keys, keys)) return v2Document.document;
  v2Entries.retain(added);
  const entries = yield* v2Entries.entriesOf([...resourcesOf(release), ...added]);
  yield;
  const jsonParts = [
    utf8(`{"swagger":"2.0","info":${exactJson(info)},"paths":{`),
    ...members(entries.paths),
    utf8('},"definitions":{'),
    ...members(entries.schemas),
    utf8("}}"),
  ];
  const messageParts = documentMessageParts(
    { swagger: "2.0", info },
    { paths: entries.paths.map(({ message }) => message), definitions: entries.schemas.map(({ message }) => message) },
  );
  const json = documentOf(jsonParts, hashOf(info.version, entries));
  const document = {
    jsonParts,
    messageParts,
    hash: json.hash,
    get text() {
      return json.text;
    },
    get message() {
      return concatBytes(messageParts);
    },
  };
  catalog.v2Document = { document, keys };
  return document;
}

function hashOf(version: string, { paths, schemas }: Entries): string {
  const hashes = [...paths, ...schemas].map(({ hash }) => hash).join("");
  return contentHash(version + hashes)
    .toHex()
    .toUpperCase();
}

function documentOf(jsonParts: readonly Uint8Array[], hash: string): OpenApiDocument {
  return {
    jsonParts,
    hash,
    get text() {
      return utf8Text(concatBytes(jsonParts));
    },
  };
}

/** The first member of a JSON object has no comma before it. */
function members(entries: readonly Entry[]): readonly Uint8Array[] {
  return entries.map(({ json }, index) => (index === 0 ? json.subarray(1) : json));
}

function isSame(left: readonly FragmentKey[], right: readonly FragmentKey[]): boolean {
  return left.length === right.length && left.every((key, index) => key === right[index]);
}
