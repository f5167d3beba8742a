// Applies and deletes single objects through the server's own filter chain, so that admission and audit see them.
import { apiVersionOf, type ResourceInfo } from "@triarch/api";
import { exactJson, isObject, type JsonObject, listAt, objectAt, parseExactJson, textAt } from "@triarch/apimachinery";
import { type EncodedObject, type ResourceStore, StorageError } from "@triarch/api-storage";
import { type Clock, nextBackoffMs } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { wholeBody } from "../request/response.ts";
import type { Handle } from "../request/raw-request.ts";
import { storedResource } from "../resources/stored-version.ts";
import { type ManifestObject, manifestsUser, type ObjectReference } from "./parse-manifest.ts";
import { definedKind, managesVersions, pruningProblem } from "./plan-definition.ts";
import { groupOf, mayPrune, pruneAnnotation } from "./plan-manifests.ts";

export interface ApplierParts {
  readonly store: ResourceStore;
  readonly handle: Handle;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** The first delay after a failure; it doubles up to `retryDelayMsMax`. */
  readonly retryDelayMs: number;
}

/** The last attempt to apply one version of an object. It is settled once applied, or left to its other owner. */
type Attempt =
  | { readonly kind: "settled"; readonly resourceVersion: string }
  | { readonly kind: "failed"; readonly problem: string; readonly delayMs: number; readonly untilMs: number };

const fieldManager = "triarch-manifests";
const retryDelayMsMax = 60_000;

/** The kinds that are served at one moment. */
export class ServedKinds {
  readonly #byKind: ReadonlyMap<string, readonly ResourceInfo[]>;

  constructor(resources: readonly ResourceInfo[]) {
    const applicable = resources.filter(({ verbs }) => verbs.includes("patch"));
    this.#byKind = Map.groupBy(applicable, ({ group, kind }) => `${group}/${kind}`);
  }

  versionsOf({ apiVersion, kind }: Pick<ObjectReference, "apiVersion" | "kind">): readonly ResourceInfo[] {
    return this.#byKind.get(`${groupOf(apiVersion)}/${kind}`) ?? [];
  }

  namespaceOf(object: ObjectReference): string {
    return this.versionsOf(object)[0]?.namespaced === false ? "" : object.namespace || "default";
  }

  /** The same for every spelling of one object: in any version, and with or without the default namespace. */
  keyOf(object: ObjectReference): string {
    return [groupOf(object.apiVersion), object.kind, this.namespaceOf(object), object.name].join("/");
  }
}

export class ObjectApplier {
  readonly #platform: Platform;
  readonly #parts: ApplierParts;
  /** An entry ends with the version of the file that holds the object. */
  readonly #attempts = new WeakMap<ObjectReference, Attempt>();

  constructor(platform: Platform, parts: ApplierParts) {
    this.#platform = platform;
    this.#parts = parts;
  }

  /**
   * Sends nothing while the stored object is as the last apply left it.
   * @param uid only this object is changed, and none is created
   * @returns the problem, if any
   */
  async apply(object: ManifestObject, kinds: ServedKinds, uid?: string): Promise<string | undefined> {
    const resource = kinds.versionsOf(object).find((info) => apiVersionOf(info) === object.apiVersion);
    if (resource === undefined)
      return `${object.apiVersion} has no such kind; is its CustomResourceDefinition installed?`;
    const key = { namespace: kinds.namespaceOf(object), name: object.name };
    const { clock, retryDelayMs } = this.#parts;
    const last = this.#attempts.get(object);
    if (last?.kind === "failed" && clock.monotonicMs() < last.untilMs) return last.problem;
    if (last?.kind === "settled") {
      const stored = await this.#read(resource, key, "0");
      if (stored !== undefined && String(stored.modRevision) === last.resourceVersion) return undefined;
    }
    const fail = (problem: string): string => {
      const previousMs = last?.kind === "failed" ? last.delayMs : 0;
      const delayMs = nextBackoffMs(previousMs, { firstMs: retryDelayMs, maxMs: retryDelayMsMax });
      this.#attempts.set(object, { kind: "failed", problem, delayMs, untilMs: clock.monotonicMs() + delayMs });
      return problem;
    };
    const definition = object.replaces === "ownDefinition" ? await this.#read(resource, key, "") : undefined;
    if (definition !== undefined) {
      if (!managesVersions(fieldManager, definition.object())) {
        this.#attempts.set(object, { kind: "settled", resourceVersion: String(definition.modRevision) });
        return undefined;
      }
      const problem = await this.#pruningProblem(object, kinds);
      if (problem !== undefined) return fail(problem);
    }
    const url = `${pathOf(resource, key)}?fieldManager=${fieldManager}&force=true&fieldValidation=Strict`;
    const body = uid === undefined ? object.body : withUid(object.body, uid);
    const { statusCode, document } = await this.#send("PATCH", url, "application/apply-patch+yaml", body);
    if (uid !== undefined && statusCode >= 300 && (await this.#read(resource, key, "")) === undefined) return undefined;
    if (statusCode < 300) {
      const resourceVersion = textAt(objectAt(document, "metadata"), "resourceVersion");
      this.#attempts.set(object, { kind: "settled", resourceVersion });
      return undefined;
    }
    return fail(textAt(document, "message"));
  }

  /** A linearizable read. */
  async current(object: ObjectReference, kinds: ServedKinds): Promise<JsonObject | undefined> {
    const [resource] = kinds.versionsOf(object);
    const key = { namespace: kinds.namespaceOf(object), name: object.name };
    return resource && (await this.#read(resource, key, ""))?.object();
  }

  /** Cost: O(objects of the kind), once for each start and each change of the definition. */
  async #pruningProblem(object: ManifestObject, kinds: ServedKinds): Promise<string | undefined> {
    const definition = parseExactJson(Buffer.from(object.body).toString()) as JsonObject;
    const defined = definedKind(definition);
    const [resource] = kinds.versionsOf(defined);
    if (resource === undefined) return `the kind ${defined.kind} is not served yet, so its objects cannot be checked`;
    const { items } = await this.#parts.store.list(storedResource(resource), { resourceVersion: "" });
    return pruningProblem(
      definition,
      items.map((item) => item.object()),
    );
  }

  /** Adds labels to any object, if it still exists. @returns the problem, if any */
  async label(resource: ResourceInfo, key: ObjectKey, labels: JsonObject): Promise<string | undefined> {
    const body = Buffer.from(exactJson({ metadata: { labels } }));
    // Another manager's name, so that the object does not count as one that a manifest has set.
    const url = `${pathOf(resource, key)}?fieldManager=triarch-labels`;
    const { statusCode, document } = await this.#send("PATCH", url, "application/merge-patch+json", body);
    return statusCode < 300 || statusCode === 404 ? undefined : textAt(document, "message");
  }

  /** Whether an object of that name exists and belongs to another installation. */
  async isForeign(object: ObjectReference & Pick<ManifestObject, "replaces">, kinds: ServedKinds): Promise<boolean> {
    const { replaces, name } = object;
    const [resource] = kinds.versionsOf(object);
    if (typeof replaces !== "object" || resource === undefined) return false;
    const stored = await this.#read(
      resource,
      { namespace: kinds.namespaceOf(object), name },
      this.#attempts.has(object) ? "0" : "",
    );
    return stored !== undefined && stored.labels()[replaces.key] !== replaces.value;
  }

  /** Deletes the object if it still has fields that a manifest set, and its kind and annotation permit. @param uid no other is deleted */
  async prune(
    object: ObjectReference,
    kinds: ServedKinds,
    uid?: string,
  ): Promise<"deleted" | "absent" | "kept" | Error> {
    const [resource] = kinds.versionsOf(object);
    const key = { namespace: kinds.namespaceOf(object), name: object.name };
    const stored = resource && (await this.#read(resource, key, ""));
    if (resource === undefined || stored === undefined) return "absent";
    const metadata = objectAt(stored.object(), "metadata") ?? {};
    if (uid !== undefined && metadata["uid"] !== uid) return "absent";
    const managers = listAt(metadata, "managedFields").filter(isObject);
    // An object that has only a name has no managed fields.
    const isOurs = managers.length === 0 || managers.some(({ manager }) => manager === fieldManager);
    if (!isOurs || !mayPrune(object.kind, textAt(objectAt(metadata, "annotations"), pruneAnnotation))) return "kept";
    const options = Buffer.from(
      exactJson({ propagationPolicy: "Background", preconditions: { uid: metadata["uid"] } }),
    );
    const { statusCode, document } = await this.#send("DELETE", pathOf(resource, key), "application/json", options);
    if (statusCode === 404) return "absent";
    return statusCode < 300 ? "deleted" : new Error(textAt(document, "message"));
  }

  async #read(resource: ResourceInfo, key: ObjectKey, resourceVersion: string): Promise<EncodedObject | undefined> {
    try {
      return await this.#parts.store.get(storedResource(resource), key, { resourceVersion });
    } catch (error) {
      if (error instanceof StorageError && ["notFound", "corrupt"].includes(error.failure.code)) return undefined;
      throw error;
    }
  }

  async #send(method: string, url: string, contentType: string, body: Uint8Array) {
    const { handle, signal } = this.#parts;
    const { response } = await handle({
      id: this.#platform.random.uuid(),
      method,
      url,
      headers: { "content-type": contentType, accept: "application/json", "user-agent": fieldManager },
      rawHeaders: [],
      body,
      certificate: { commonName: manifestsUser.name, organizations: manifestsUser.groups },
      remoteAddress: undefined,
      bodyStream: undefined,
      upgrade: undefined,
      signal: () => signal,
    });
    if (response.kind !== "document")
      return { statusCode: 500, document: { message: "an aggregated API serves this kind" } };
    const document = parseExactJson(Buffer.from(wholeBody(response.body)).toString()) as JsonObject;
    return { statusCode: response.statusCode, document };
  }
}

interface ObjectKey {
  readonly namespace: string;
  readonly name: string;
}

function withUid(body: Uint8Array, uid: string): Uint8Array {
  const object = parseExactJson(Buffer.from(body).toString()) as JsonObject;
  return Buffer.from(exactJson({ ...object, metadata: { ...objectAt(object, "metadata"), uid } }));
}

function pathOf(resource: ResourceInfo, { namespace, name }: ObjectKey): string {
  const scope = namespace === "" ? "" : `/namespaces/${encodeURIComponent(namespace)}`;
  const root = resource.group === "" ? "api" : "apis";
  return `/${root}/${apiVersionOf(resource)}${scope}/${resource.resource}/${encodeURIComponent(name)}`;
}
