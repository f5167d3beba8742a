// Creates the objects of a namespace. What an interruption leaves undone is recorded in annotations.
import { deepEqual, type JsonObject } from "@triarch/apimachinery";
import { Rejection, type NamespaceApi } from "./api.ts";
import { changedFields } from "./differences.ts";
import { restoredManagers } from "./managers.ts";
import type { ObjectOutcome, OutcomeNote } from "./outcome.ts";
import { OwnerLinks } from "./owners.ts";
import {
  annotated,
  forCreation,
  hasAnnotation,
  holdsData,
  isConfiguration,
  labelOf,
  mayGenerateData,
  restoringAnnotation,
  statusAnnotation,
  suspended,
  unlinkedAnnotation,
  withoutTakenAllocation,
  withoutVolume,
  type SavedObject,
} from "./plan.ts";
import { isJobWithStatus, jobNotes, restoredStatus } from "./status-plan.ts";
import { restoreStatus } from "./status.ts";
import { volumeNoteOf, type VolumeOutcome } from "./volumes.ts";
import { metadataField } from "../rows/stored-objects.ts";

interface RestorerOptions {
  readonly api: NamespaceApi;
  readonly planned: readonly SavedObject[];
  readonly dryRun: boolean;
  readonly report: (outcome: ObjectOutcome) => void;
}

export class ObjectRestorer {
  readonly failed = new Set<SavedObject>();
  readonly #options: RestorerOptions;
  readonly #links: OwnerLinks;
  /** The Namespace, while it has `restoringAnnotation`. */
  #newNamespace: SavedObject | undefined;
  #hasCreatedNamespace = false;

  constructor(options: RestorerOptions) {
    this.#options = options;
    this.#links = new OwnerLinks(options.api, options.planned);
  }

  /** Restores and reports one object. @throws Rejection only for the Namespace */
  async restore(item: SavedObject, volume?: VolumeOutcome): Promise<void> {
    await this.#attempt(item, async () => {
      const notes = volume === undefined ? [] : [volumeNoteOf(volume)];
      const action = await this.#restore(item, volume, notes);
      this.#options.report({ label: labelOf(item), action, notes });
    });
  }

  /** From here on, neither this restore nor a later one changes the content of an existing object. */
  async finishConfiguration(): Promise<void> {
    if (this.#newNamespace === undefined) return;
    const annotations = { [restoringAnnotation]: null };
    await this.#options.api.update(this.#newNamespace, () => ({ metadata: { annotations } }));
    this.#newNamespace = undefined;
  }

  /** Call it after the last other write to the object, which would make the restore a manager again. */
  async restoreManagers(item: SavedObject): Promise<void> {
    await this.#attempt(item, () =>
      this.#options.api.update(item, (live) => {
        const managedFields = restoredManagers(item.object, live);
        return managedFields && { metadata: { managedFields } };
      }),
    );
  }

  async #attempt(item: SavedObject, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (!(error instanceof Rejection) || item.resource.kind === "Namespace") throw error;
      this.failed.add(item);
      this.#options.report({
        label: labelOf(item),
        action: "failed",
        notes: [{ severity: "failure", text: error.message }],
      });
    }
  }

  async #restore(
    item: SavedObject,
    volume: VolumeOutcome | undefined,
    notes: OutcomeNote[],
  ): Promise<ObjectOutcome["action"]> {
    const { api, dryRun } = this.#options;
    const existing = await api.find(item);
    if (existing !== undefined && metadataField(existing, "deletionTimestamp") !== "")
      throw new Rejection(`${labelOf(item)} is still terminating; run the command again when it is gone`);
    if (dryRun) return existing === undefined ? "missing" : "exists";
    if (volume?.kind === "waiting" || volume?.kind === "failed") throw new Rejection(volume.note);
    const { live, isNew } =
      existing === undefined
        ? await this.#create(item, await this.#bodyOf(item, volume, notes), notes)
        : { live: existing, isNew: false };
    if (item.resource.kind === "Namespace" && hasAnnotation(live, restoringAnnotation)) this.#newNamespace = item;
    if (hasAnnotation(live, statusAnnotation)) await this.#attempt(item, () => restoreStatus(api, item));
    if (hasAnnotation(live, unlinkedAnnotation)) {
      this.#links.awaitOwners(item);
      if (!isNew) await this.#links.link(item);
    }
    for (const dependent of this.#links.restored(item, live))
      await this.#attempt(dependent, () => this.#links.link(dependent));
    this.#hasCreatedNamespace ||= isNew && item.resource.kind === "Namespace";
    if (isNew) return "created";
    if (this.#newNamespace === undefined || !isConfiguration(item) || changedFields(item, live).length === 0)
      return existing === undefined || this.#hasCreatedNamespace ? "generated" : "exists";
    await api.update(item, () => forCreation(item, []));
    return "updated";
  }

  async #bodyOf(item: SavedObject, volume: VolumeOutcome | undefined, notes: OutcomeNote[]): Promise<JsonObject> {
    const lacking = mayGenerateData(item) ? this.failed.values().find(holdsData) : undefined;
    if (lacking !== undefined)
      throw new Rejection(`held back until ${labelOf(lacking)} exists, which its controller might create empty`);
    const { owners, missing, isComplete } = await this.#links.resolve(item);
    for (const owner of missing)
      notes.push({ severity: "warning", text: `dropped the reference to the missing owner ${owner}` });
    let body = forCreation(item, owners);
    if (volume?.kind === "empty") body = withoutVolume(body);
    if (isJobWithStatus(item)) body = suspended(body);
    for (const text of jobNotes(item)) notes.push({ severity: "info", text });
    if (restoredStatus(item) !== undefined) body = annotated(body, statusAnnotation);
    if (item.resource.kind === "Namespace") body = annotated(body, restoringAnnotation);
    return isComplete ? body : annotated(body, unlinkedAnnotation);
  }

  async #create(
    item: SavedObject,
    body: JsonObject,
    notes: OutcomeNote[],
  ): Promise<{ live: JsonObject; isNew: boolean }> {
    const { api } = this.#options;
    try {
      return { live: await api.create(api.collectionOf(item), body), isNew: true };
    } catch (error) {
      if (!(error instanceof Rejection)) throw error;
      const byController = await api.find(item);
      if (byController !== undefined) return { live: byController, isNew: false };
      const relaxed = item.resource.kind === "Service" ? withoutTakenAllocation(body, error.message) : body;
      if (deepEqual(relaxed, body)) throw error;
      notes.push({ severity: "warning", text: `reallocated, because ${error.message}` });
      return this.#create(item, relaxed, notes);
    }
  }
}
