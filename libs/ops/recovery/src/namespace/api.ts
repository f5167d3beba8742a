// The requests of a namespace restore, on untyped objects whose int64 fields stay exact.
import { isObject, listAt, parseExactJson, textAt, type JsonObject } from "@triarch/apimachinery";
import { utf8Text } from "@triarch/base";
import type { KubeClient } from "@triarch/client";
import { OperationError } from "@triarch/reporting";
import type { SavedObject } from "./plan.ts";
import { metadataField } from "../rows/stored-objects.ts";

/** One object cannot be restored; the others still can. */
export class Rejection extends OperationError {
  readonly isConflict: boolean;

  constructor(message: string, statusCode?: number) {
    super("rejected", message);
    this.isConflict = statusCode === 409;
  }
}

const pageItemsMax = 500;
const updateAttemptsMax = 20;

export class NamespaceApi {
  readonly #client: Pick<KubeClient, "raw">;
  readonly #namespace: string;

  constructor(client: Pick<KubeClient, "raw">, namespace: string) {
    this.#client = client;
    this.#namespace = namespace;
  }

  collectionOf({ resource, object }: SavedObject): string {
    return this.#collection(textAt(object, "apiVersion"), resource.resource, resource.kind !== "Namespace");
  }

  /** The live object with the saved object's name. */
  find(item: SavedObject): Promise<JsonObject | undefined> {
    return this.get(this.collectionOf(item), metadataField(item.object, "name"));
  }

  /** The live object with the kind and name in an owner reference. */
  async findOwner(owner: JsonObject): Promise<JsonObject | undefined> {
    const apiVersion = textAt(owner, "apiVersion");
    const resource = listAt((await this.#send({ method: "GET", path: apiRoot(apiVersion) })) ?? {}, "resources")
      .filter(isObject)
      .find((candidate) => candidate["kind"] === owner["kind"] && !textAt(candidate, "name").includes("/"));
    if (resource === undefined) return undefined;
    const collection = this.#collection(apiVersion, textAt(resource, "name"), resource["namespaced"] === true);
    return this.get(collection, textAt(owner, "name"));
  }

  get(collection: string, name: string): Promise<JsonObject | undefined> {
    return this.#send({ method: "GET", path: pathOf(collection, name) });
  }

  async *list(collection: string): AsyncGenerator<JsonObject> {
    let token = "";
    do {
      const path = `${collection}?limit=${pageItemsMax}&continue=${encodeURIComponent(token)}`;
      const page = (await this.#send({ method: "GET", path })) ?? {};
      yield* listAt(page, "items").filter(isObject);
      token = metadataField(page, "continue");
    } while (token !== "");
  }

  async create(collection: string, body: JsonObject): Promise<JsonObject> {
    const created = await this.#send({ method: "POST", path: collection, body });
    if (created !== undefined) return created;
    throw new Rejection(`${collection} is not served; create its CustomResourceDefinition first`);
  }

  /** Applies a merge patch, provided that the object is still at the version that the caller read. */
  async patch(collection: string, live: JsonObject, patch: MergePatch, subresource?: "status"): Promise<void> {
    const path = pathOf(collection, metadataField(live, "name"));
    await this.#send({
      method: "PATCH",
      path: subresource === undefined ? path : `${path}/${subresource}`,
      body: { ...patch, metadata: { ...patch.metadata, resourceVersion: metadataField(live, "resourceVersion") } },
      headers: { "content-type": "application/merge-patch+json" },
    });
  }

  /**
   * Reads and patches the object, again after a conflict. An object that is gone is left to the final comparison.
   * @param patchFor returns undefined to leave the object as it is
   */
  async update(
    item: SavedObject,
    patchFor: (live: JsonObject) => MergePatch | undefined,
    subresource?: "status",
  ): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      const live = await this.find(item);
      const patch = live && patchFor(live);
      if (live === undefined || patch === undefined) return;
      try {
        return await this.patch(this.collectionOf(item), live, patch, subresource);
      } catch (error) {
        if (!(error instanceof Rejection && error.isConflict) || attempt === updateAttemptsMax) throw error;
      }
    }
  }

  #collection(apiVersion: string, resource: string, namespaced: boolean): string {
    return `${apiRoot(apiVersion)}${namespaced ? `/namespaces/${encodeURIComponent(this.#namespace)}` : ""}/${resource}`;
  }

  /** @returns undefined for 404 */
  async #send(request: Parameters<KubeClient["raw"]>[0]): Promise<JsonObject | undefined> {
    const { statusCode, body } = await this.#client.raw(request);
    if (statusCode === 404) return undefined;
    const text = utf8Text(body);
    if (statusCode < 300) return parseExactJson(text) as JsonObject;
    const message = text.startsWith("{") ? textAt(JSON.parse(text) as JsonObject, "message") : `HTTP ${statusCode}`;
    throw new Rejection(message, statusCode);
  }
}

type MergePatch = JsonObject & { readonly metadata?: JsonObject };

function pathOf(collection: string, name: string): string {
  return `${collection}/${encodeURIComponent(name)}`;
}

function apiRoot(apiVersion: string): string {
  return `/${apiVersion.includes("/") ? "apis" : "api"}/${encodeURI(apiVersion)}`;
}
