// The union of the steps of upstream's "API operations", "CRUD" and "lifecycle" tests, for each kind of stored-kinds.ts:
// discovery, every verb and the status subresource. Each watch must report each write as it was returned, in order.
import assert from "node:assert/strict";
import type { Test } from "tap";
import { objectAt, textAt, type JsonObject, type JsonValue } from "@triarch/apimachinery";
import { until } from "../support/until.ts";
import type { ApiClient, PatchType } from "./api-client.ts";
import { conformance } from "./conformance.ts";
import { isDiscovered, rootOf } from "./discovered.ts";
import { merged, nameOf, uidOf, versionOf } from "./objects.ts";
import { storedKinds, type StoredKind } from "./stored-kinds.ts";
import type { WatchStream } from "./watch-stream.ts";

const test = await conformance();
const strictly = "fieldValidation=Strict";
const labelSelector = "operations=yes";
const clientsUid = "by-the-client";

/** Without what each write changes, and without the nulls of unset times. */
const contentOf = (object: JsonObject): JsonObject =>
  merged({}, merged(object, { metadata: { resourceVersion: null, generation: null, managedFields: null } }));

class Operations {
  readonly #t: Test;
  readonly #api: ApiClient;
  readonly #kind: StoredKind;
  readonly #collection: string;
  readonly #everywhere: string;
  readonly #placed: JsonObject;
  readonly #watches: WatchStream[] = [];

  constructor(t: Test, api: ApiClient, namespace: string, kind: StoredKind) {
    const root = rootOf(kind.apiVersion);
    this.#t = t;
    this.#api = api;
    this.#kind = kind;
    this.#everywhere = `${root}/${kind.resource}`;
    this.#collection = kind.namespaced ? `${root}/namespaces/${namespace}/${kind.resource}` : this.#everywhere;
    this.#placed = kind.namespaced ? { namespace } : {};
    t.teardown(() => this.#watches.forEach((watch) => watch.close()));
  }

  async run(): Promise<void> {
    const { names, patchTypes = ["merge", "strategic"], fieldSelector } = this.#kind;
    const [name, ...otherNames] = names ?? ["object-1", "object-2", "object-3"];
    await isDiscovered(this.#t, this.#api, this.#kind);
    await this.#watchFrom([]);
    if (names === undefined) {
      const generated = await this.#create({ generateName: "generated-" });
      this.#t.match(nameOf(generated), /^generated-[a-z0-9]{5}$/);
      await this.#delete(this.#pathOf(generated), [generated]);
    }
    const others: JsonObject[] = [];
    for (const other of otherNames) others.push(await this.#create({ name: other }));
    await this.#watchFrom(others);

    for (const way of ["update", ...patchTypes] as const) {
      const created = await this.#create({ name });
      this.#t.notOk([clientsUid, ...others.map(uidOf)].includes(uidOf(created)), "the server gives the uids");
      const again = await this.#api.call("POST", this.#collection, this.#manifest({ name }));
      this.#t.hasStrict(again, { code: 409, body: { reason: "AlreadyExists" } });
      const changed = await this.#change(created, way);
      const byLabels = `labelSelector=${labelSelector},changed=${way}`;
      await this.#lists(byLabels, [changed]);
      await this.#delete(way === "update" ? `${this.#collection}?${byLabels}` : this.#pathOf(changed), [changed]);
    }

    const selector = fieldSelector === undefined ? `labelSelector=${labelSelector}` : `fieldSelector=${fieldSelector}`;
    await this.#lists(selector, others);
    await this.#delete(`${this.#collection}?${selector}`, others);
    await this.#lists(selector, []);
    if (this.#kind.namespaced) await this.#keepsNamespacesApart(name);
  }

  /** Each first change is made in the given way, and each second one by an update. */
  async #change(created: JsonObject, way: PatchType | "update"): Promise<JsonObject> {
    const { changes: [first, second] = [{}, {}], statuses = [], statusAnnotates, updatesUnconditionally } = this.#kind;
    const path = this.#pathOf(created);
    const marks = { metadata: { labels: { changed: way }, annotations: { changed: way } } };
    let object = await this.#write(path, created, way, merged(first, marks));
    const stale = await this.#api.call("PUT", path, created);
    this.#t.hasStrict(stale, { code: 409, body: { reason: "Conflict" } });
    const metadata = { annotations: { updated: "true" }, ...(updatesUnconditionally && { resourceVersion: null }) };
    object = await this.#write(path, object, "update", { ...second, metadata });
    for (const [i, status] of statuses.entries()) {
      const change = { status, ...(statusAnnotates && { metadata: { annotations: { status: String(i) } } }) };
      this.#t.strictSame(await this.#api.get(`${path}/status`), object, "get of the status");
      object = await this.#write(`${path}/status`, object, i === 0 ? way : "update", change);
    }
    return object;
  }

  async #keepsNamespacesApart(name: string): Promise<void> {
    const neighbour = new Operations(this.#t, this.#api, await this.#api.makeNamespace(), this.#kind);
    const count = async () => (await this.#api.list(`${this.#everywhere}?labelSelector=${labelSelector}`)).length;
    for (const watch of this.#watches.splice(0)) watch.close();
    const [own, other] = [await this.#create({ name }), await neighbour.#create({ name })];
    this.#t.equal(await count(), 2);
    await this.#delete(this.#collection, [own]);
    this.#t.equal(await count(), 1, "the other namespace keeps its own");
    await neighbour.#delete(neighbour.#collection, [other]);
  }

  async #create(naming: JsonObject): Promise<JsonObject> {
    const manifest = this.#manifest(naming);
    const created = await this.#api.create(`${this.#collection}?${strictly}`, manifest);
    this.#t.hasStrict(created, contentOf(merged(manifest, { metadata: { uid: null, ...this.#placed } })), "create");
    this.#t.match(created["metadata"], { uid: /./, creationTimestamp: /./, resourceVersion: /^\d+$/ });
    this.#t.notOk(objectAt(created, "metadata")?.["annotations"], "nothing of an earlier one is left");
    if (this.#kind.getsCondition !== true) return this.#isStored("ADDED", created);
    await this.#isWatched("ADDED", created);
    const completed = await until("the server's condition", 20_000, async () => {
      const object = await this.#api.get(this.#pathOf(created));
      return versionOf(object) > versionOf(created) ? object : undefined;
    });
    return this.#isStored("MODIFIED", completed);
  }

  /** @param change a merge patch */
  async #write(path: string, before: JsonObject, way: PatchType | "update", change: JsonObject): Promise<JsonObject> {
    const { apiVersion, kind } = this.#kind;
    const wanted = merged(before, change);
    const named = merged({ apiVersion, kind, metadata: { name: nameOf(before), uid: uidOf(before) } }, change);
    const target = `${path}?${strictly}${way === "apply" ? "&fieldManager=test&force=true" : ""}`;
    const after = await (way === "update"
      ? this.#api.update(target, wanted)
      : this.#api.patch(target, way === "json" ? jsonPatch(change, wanted) : named, way));
    this.#t.strictSame(contentOf(after), contentOf(wanted), `${way} of ${path} changes this and nothing else`);
    this.#t.ok(versionOf(after) > versionOf(before), "the version grows");
    return this.#isStored("MODIFIED", after);
  }

  async #isStored(type: string, object: JsonObject): Promise<JsonObject> {
    assert.deepEqual(await this.#api.get(this.#pathOf(object)), object);
    await this.#isWatched(type, object);
    return object;
  }

  /** There are thousands of these comparisons, and tap's take milliseconds each. */
  async #isWatched(type: string, object: JsonObject): Promise<void> {
    for (const watch of this.#watches) assert.deepEqual(await watch.next(), { type, object });
  }

  async #delete(path: string, objects: readonly JsonObject[]): Promise<void> {
    await this.#api.delete(path);
    for (const object of objects)
      this.#t.hasStrict(await this.#api.call("GET", this.#pathOf(object)), { code: 404, body: { reason: "NotFound" } });
    for (const watch of this.#watches) await this.#reports(watch, "DELETED", objects);
  }

  /** In any order. A pod is marked for deletion first. */
  async #reports(watch: WatchStream, type: string, objects: readonly JsonObject[]): Promise<void> {
    const seen: string[] = [];
    while (seen.length < objects.length) {
      const event = await watch.until((next) => next.type !== "MODIFIED");
      seen.push(`${event.type} ${uidOf(event.object)}`);
    }
    assert.deepEqual(seen.sort(), objects.map((object) => `${type} ${uidOf(object)}`).sort());
  }

  async #lists(query: string, objects: readonly JsonObject[]): Promise<void> {
    const { apiVersion, kind } = this.#kind;
    for (const path of new Set([this.#collection, this.#everywhere])) {
      const list = await this.#api.get(`${path}?${query}`);
      const items = (list["items"] as readonly JsonObject[]).map((item) => ({ apiVersion, kind, ...item }));
      assert.deepEqual([list["kind"], items], [`${kind}List`, objects]);
    }
  }

  /** Adds watches from the version of a list, and others without a version, which begin with what exists. */
  async #watchFrom(existing: readonly JsonObject[]): Promise<void> {
    await this.#lists(`labelSelector=${labelSelector}`, existing);
    const resourceVersion = String(versionOf(await this.#api.get(this.#everywhere)));
    for (const path of new Set([this.#collection, this.#everywhere])) {
      const fromStart = await this.#api.watch(path, { labelSelector });
      this.#watches.push(fromStart, await this.#api.watch(path, { labelSelector, resourceVersion }));
      await this.#reports(fromStart, "ADDED", existing);
    }
  }

  #manifest(naming: JsonObject): JsonObject {
    const { apiVersion, kind, content } = this.#kind;
    const metadata = { ...naming, uid: clientsUid, labels: { operations: "yes" } };
    const own = typeof content === "function" ? content(textAt(naming, "name"), this.#placed) : content;
    return { apiVersion, kind, metadata, ...own };
  }

  #pathOf(object: JsonObject): string {
    return `${this.#collection}/${nameOf(object)}`;
  }
}

/** Sets each field of the metadata, spec or status that `change` names to its wanted value. */
function jsonPatch(change: JsonObject, wanted: JsonObject): JsonValue {
  return Object.keys(change).flatMap((part) =>
    Object.keys(objectAt(change, part) ?? {}).map((field) => ({
      op: "add",
      path: `/${part}/${field}`,
      value: objectAt(wanted, part)?.[field],
    })),
  );
}

for (const kind of storedKinds)
  test(`${kind.apiVersion} ${kind.kind}`, (t, api, namespace) => new Operations(t, api, namespace, kind).run());
