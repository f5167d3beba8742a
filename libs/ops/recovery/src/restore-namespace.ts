// Recreates the missing objects of one namespace through the API, so validation and admission apply. Existing objects
// are left as they are, which makes the command safe to repeat.
import { deepEqual, isObject, listAt, objectAt, textAt, type JsonObject } from "@triarch/apimachinery";
import { utf8Text } from "@triarch/base";
import type { KubeClient } from "@triarch/client";
import { openCluster } from "@triarch/data-dir";
import { OperationError } from "@triarch/operation";
import {
  forCreation,
  inCreationOrder,
  labelOf,
  ownersOf,
  skipReason,
  withoutTakenAllocation,
  type SavedObject,
} from "./namespace-plan.ts";
import { belongsTo, openObjects, type ObjectSourceOptions } from "./snapshot-objects.ts";
import { metadataField } from "./stored-objects.ts";

export interface NamespaceRestoreOptions extends ObjectSourceOptions {
  readonly dataDir: string;
  readonly namespace: string;
  readonly dryRun?: boolean;
  readonly dropUnreadable?: boolean;
}

/** The API server rejected one request; the other objects can still be restored. */
class Rejection extends Error {}

export interface ObjectOutcome {
  /** The object, or the key of a row that cannot be read. Not escaped for a terminal. */
  readonly label: string;
  readonly outcome: string;
}

/** Reports each object as soon as it is done. @returns how many could not be created */
export async function restoreNamespace(
  file: string,
  options: NamespaceRestoreOptions,
  report: (outcome: ObjectOutcome) => void,
  signal?: AbortSignal,
): Promise<{ readonly failed: number }> {
  const access = await openCluster(options);
  const saved = await readNamespace(file, options, report, signal);
  const selecting = saved.filter(
    ({ resource, object }) => resource.kind === "Service" && objectAt(object, "spec")?.["selector"] !== undefined,
  );
  const services = new Set(selecting.map(({ object }) => metadataField(object, "name")));
  await using cleanup = new AsyncDisposableStack();
  const restorer = new ObjectRestorer(
    cleanup.adopt(await access.connect("triarch-restore"), (client) => client.close()),
    options,
  );
  for (const item of inCreationOrder(saved)) {
    signal?.throwIfAborted();
    const skipped = skipReason(item, services);
    const outcome = skipped === undefined ? await restorer.restore(item) : `skipped: ${skipped}`;
    report({ label: labelOf(item), outcome });
  }
  return { failed: restorer.failed.size };
}

async function readNamespace(
  file: string,
  options: NamespaceRestoreOptions,
  report: (outcome: ObjectOutcome) => void,
  signal?: AbortSignal,
): Promise<readonly SavedObject[]> {
  await using snapshot = await openObjects(file, options, signal);
  const saved: SavedObject[] = [];
  for await (const row of snapshot.rows(
    (key, resource) => resource.kind !== "Event" && belongsTo(options.namespace, key, resource),
  )) {
    const object = row.decode();
    if (typeof object !== "string") saved.push({ resource: row.resource, object });
    else if (options.dropUnreadable === true) report({ label: JSON.stringify(row.key), outcome: `skipped: ${object}` });
    else
      throw new OperationError("damaged", `cannot read ${JSON.stringify(row.key)}: ${object}`, {
        remedy: "nothing was changed; --drop-unreadable skips such rows",
      });
  }
  if (
    saved.some(
      ({ resource, object }) => resource.kind === "Namespace" && metadataField(object, "deletionTimestamp") === "",
    )
  )
    return saved;
  throw new OperationError("notFound", `${file} has no active namespace "${options.namespace}"`, {
    remedy: "see `triarch snapshot get FILE namespaces`, or use an older snapshot",
  });
}

class ObjectRestorer {
  /** The saved UIDs of objects that could not be created. */
  readonly failed = new Set<string>();
  readonly #client: KubeClient;
  readonly #options: NamespaceRestoreOptions;
  readonly #currentUids = new Map<string, string>();

  constructor(client: KubeClient, options: NamespaceRestoreOptions) {
    this.#client = client;
    this.#options = options;
  }

  /** @returns the outcome, for the operator */
  async restore(item: SavedObject): Promise<string> {
    try {
      return await this.#restore(item);
    } catch (error) {
      if (!(error instanceof Rejection) || item.resource.kind === "Namespace") throw error;
      this.failed.add(metadataField(item.object, "uid"));
      return `FAILED: ${error.message}`;
    }
  }

  async #restore(item: SavedObject): Promise<string> {
    const { object, resource } = item;
    const collection = this.#collection(textAt(object, "apiVersion"), resource.resource, resource.kind !== "Namespace");
    const existing = await this.#get(collection, metadataField(object, "name"));
    if (existing !== undefined && metadataField(existing, "deletionTimestamp") !== "") {
      throw new Rejection(`${labelOf(item)} is still terminating; run the command again when it is gone`);
    }
    if (this.#options.dryRun === true) return existing === undefined ? "created (dry run)" : "exists";
    const notes: string[] = [];
    const current =
      existing ?? (await this.#create(collection, forCreation(item, await this.#owners(object, notes)), notes));
    this.#currentUids.set(metadataField(object, "uid"), metadataField(current, "uid"));
    if (resource.kind === "PersistentVolumeClaim") await this.#rebind(object, current, notes);
    return [existing === undefined ? "created" : "exists", ...notes].join("; ");
  }

  async #create(path: string, body: JsonObject, notes: string[]): Promise<JsonObject> {
    try {
      const created = await this.#send({ method: "POST", path, body });
      if (created !== undefined) return created;
      throw new Rejection(`${path} is not served; create its CustomResourceDefinition first`);
    } catch (error) {
      if (!(error instanceof Rejection)) throw error;
      const byController = await this.#get(path, metadataField(body, "name"));
      if (byController !== undefined) return byController;
      const relaxed =
        path.startsWith("/api/") && body["kind"] === "Service" ? withoutTakenAllocation(body, error.message) : body;
      if (deepEqual(relaxed, body)) throw error;
      notes.push(`reallocated, because ${error.message}`);
      return this.#create(path, relaxed, notes);
    }
  }

  /** A reference to a missing owner is dropped: the garbage collector would delete the object. */
  async #owners(object: JsonObject, notes: string[]): Promise<readonly JsonObject[]> {
    const owners = [];
    for (const owner of ownersOf(object)) {
      const label = `${textAt(owner, "kind")}/${textAt(owner, "name")}`;
      if (this.failed.has(textAt(owner, "uid"))) throw new Rejection(`its owner ${label} could not be created`);
      const uid = this.#currentUids.get(textAt(owner, "uid")) ?? (await this.#lookUpOwner(owner));
      if (uid === undefined) notes.push(`dropped the reference to the missing owner ${label}`);
      else owners.push({ ...owner, uid });
    }
    return owners;
  }

  async #lookUpOwner(owner: JsonObject): Promise<string | undefined> {
    const apiVersion = textAt(owner, "apiVersion");
    const served = listAt((await this.#send({ method: "GET", path: apiRoot(apiVersion) })) ?? {}, "resources").filter(
      isObject,
    );
    const resource = served.find(
      (candidate) => candidate["kind"] === owner["kind"] && !textAt(candidate, "name").includes("/"),
    );
    const live =
      resource &&
      (await this.#get(
        this.#collection(apiVersion, textAt(resource, "name"), resource["namespaced"] === true),
        textAt(owner, "name"),
      ));
    return live && metadataField(live, "uid");
  }

  /** A retained volume still refers to the UID of the deleted claim. */
  async #rebind(saved: JsonObject, claim: JsonObject, notes: string[]): Promise<void> {
    const name = textAt(objectAt(claim, "spec"), "volumeName");
    const [savedUid, uid] = [metadataField(saved, "uid"), metadataField(claim, "uid")];
    if (name === "" || savedUid === uid) return;
    const volume = await this.#get("/api/v1/persistentvolumes", name);
    if (volume === undefined) return void notes.push(`its volume ${name} no longer exists`);
    if (textAt(objectAt(objectAt(volume, "spec") ?? {}, "claimRef"), "uid") !== savedUid) return;
    const body = [
      { op: "test", path: "/spec/claimRef/uid", value: savedUid },
      { op: "replace", path: "/spec/claimRef/uid", value: uid },
    ];
    await this.#send({
      method: "PATCH",
      path: `/api/v1/persistentvolumes/${encodeURIComponent(name)}`,
      body,
      headers: { "content-type": "application/json-patch+json" },
    });
    notes.push(`bound to volume ${name} again`);
  }

  #collection(apiVersion: string, resource: string, namespaced: boolean): string {
    return `${apiRoot(apiVersion)}${namespaced ? `/namespaces/${encodeURIComponent(this.#options.namespace)}` : ""}/${resource}`;
  }

  #get(collection: string, name: string): Promise<JsonObject | undefined> {
    return this.#send({ method: "GET", path: `${collection}/${encodeURIComponent(name)}` });
  }

  /** @returns undefined for 404 */
  async #send(request: Parameters<KubeClient["raw"]>[0]): Promise<JsonObject | undefined> {
    const { statusCode, body } = await this.#client.raw(request);
    if (statusCode === 404) return undefined;
    const text = utf8Text(body);
    if (statusCode < 300) return JSON.parse(text) as JsonObject;
    throw new Rejection(
      text.startsWith("{") ? textAt(JSON.parse(text) as JsonObject, "message") : `HTTP ${statusCode}`,
    );
  }
}

function apiRoot(apiVersion: string): string {
  return `/${apiVersion.includes("/") ? "apis" : "api"}/${encodeURI(apiVersion)}`;
}
