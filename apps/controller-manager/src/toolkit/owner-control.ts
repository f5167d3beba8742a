// What a reconcile does on behalf of one owner: claim, create, patch and delete dependents, write status, record events.
import { labelSelectorMatcher, type LabelSelector } from "@triarch/apimachinery";
import {
  apiVersionOf,
  type EventRecorder,
  type KubeObject,
  objectKey,
  type ResourceRef,
  splitKey,
} from "@triarch/client";
import { controllerReference, isBeingDeleted, stableJson, uidOf, type PlannedEvent } from "@triarch/reconcile";
import { controllerIndex, referenceTo, type ControllerContext } from "../controller.ts";
import { ignore } from "./errors.ts";
import type { WriteBarrier } from "./write-barrier.ts";

/** An object with a status subresource. */
export interface Owner extends KubeObject {
  readonly status?: object;
}

interface Scope {
  readonly context: ControllerContext;
  readonly ref: ResourceRef;
  readonly recorder: EventRecorder;
  readonly barrier: WriteBarrier;
  readonly signal: AbortSignal;
}

interface Patch {
  readonly metadata?: object;
  readonly [field: string]: unknown;
}

/** Thrown when the cached owner turns out to be outdated. Its watch event triggers the next reconcile. */
export class StaleOwner extends Error {
  override readonly name = "StaleOwner";
}

/** Lives for one reconcile. Every write goes through the barrier, and none starts after leadership is lost. */
export class OwnerControl {
  readonly #scope: Scope;
  #owner: Owner;
  #confirmed = false;

  constructor(owner: Owner, scope: Scope) {
    this.#owner = owner;
    this.#scope = scope;
  }

  /** The cached objects that the owner controls. */
  owned<T extends KubeObject>(ref: ResourceRef): readonly T[] {
    const objects = this.#scope.context.informers.get<T>(ref).lister.byIndex(controllerIndex, uidOf(this.#owner));
    return objects.filter((object) => object.metadata?.namespace === this.#owner.metadata?.namespace);
  }

  /** Adopts matching orphans, releases dependents that no longer match, and returns what the owner then controls. */
  async claim<T extends KubeObject>(
    ref: ResourceRef,
    selector: LabelSelector | undefined,
    rules: { readonly isMember?: (object: T) => boolean; readonly finalizers?: readonly string[] } = {},
  ): Promise<readonly T[]> {
    const matcher = labelSelectorMatcher(selector);
    const matches = (object: T): boolean =>
      matcher.matches(object.metadata?.labels) && rules.isMember?.(object) !== false;
    const { kept = [], released = [] } = Object.groupBy(this.owned<T>(ref), (object) =>
      matches(object) ? "kept" : "released",
    );
    if (isBeingDeleted(this.#owner)) return kept;
    const orphans = this.#scope.context.informers.select<T>(
      ref,
      this.#owner.metadata?.namespace ?? "",
      selector,
      "orphans",
    );
    for (const object of released) {
      await this.patch(ref, object, { metadata: { ownerReferences: [{ $patch: "delete", uid: uidOf(this.#owner) }] } });
    }
    for (const orphan of orphans.filter((object) => matches(object) && !isBeingDeleted(object))) {
      await this.confirmOwner();
      kept.push(
        await this.patch(ref, orphan, {
          metadata: { ownerReferences: [this.#reference], finalizers: rules.finalizers },
        }),
      );
    }
    return kept;
  }

  /**
   * Reads the owner past the cache. Adopting for a deleted owner would hand the orphans to the garbage collector.
   * @throws StaleOwner
   */
  async confirmOwner(): Promise<void> {
    if (this.#confirmed) return;
    const stored = await this.#client.get(this.#scope.ref, splitKey(objectKey(this.#owner))).catch(ignore(404));
    if (stored === undefined || uidOf(stored) !== uidOf(this.#owner) || isBeingDeleted(stored)) throw new StaleOwner();
    this.#confirmed = true;
  }

  /** The owner becomes the object's controller, unless the object sets `ownerReferences` itself. */
  async create<T extends KubeObject>(ref: ResourceRef, object: T): Promise<T> {
    const owned = { ...object, metadata: { ownerReferences: [this.#reference], ...object.metadata } };
    return this.#scope.barrier.track(ref, object, this.#client.create<T>(ref, owned));
  }

  async update<T extends KubeObject>(ref: ResourceRef, object: T): Promise<T> {
    return this.#scope.barrier.track(ref, object, this.#client.update(ref, object));
  }

  /** A strategic merge patch that cannot hit a successor of the same name. */
  async patch<T extends KubeObject>(ref: ResourceRef, object: T, patch: Patch): Promise<T> {
    const guarded = { ...patch, metadata: { ...patch.metadata, uid: uidOf(object) } };
    return this.#scope.barrier.track(
      ref,
      object,
      this.#client.patch<T>(ref, splitKey(objectKey(object)), guarded, { type: "strategic" }),
    );
  }

  /** Succeeds if the object is already gone. */
  async delete(ref: ResourceRef, object: KubeObject): Promise<void> {
    const request = this.#client.delete(ref, splitKey(objectKey(object)), {
      preconditions: { uid: uidOf(object) },
      propagationPolicy: "Background",
    });
    await this.#scope.barrier.track(ref, object, request).catch(ignore(404, 409));
  }

  /** For a decision that a stale cache would make harmful. @returns false if the object has changed since it was cached */
  async deleteUnchanged(ref: ResourceRef, object: KubeObject): Promise<boolean> {
    const request = this.#client.delete(ref, splitKey(objectKey(object)), {
      preconditions: { uid: uidOf(object), resourceVersion: object.metadata?.resourceVersion ?? "" },
      propagationPolicy: "Background",
    });
    const deleted = this.#scope.barrier.track(ref, object, request).then(() => true);
    return (await deleted.catch(ignore(404, 409))) ?? false;
  }

  /** Writes only if something differs, and conflicts if the owner changed since it was cached. */
  async updateStatus(status: object, annotations?: Readonly<Record<string, string>>): Promise<void> {
    const { ref, barrier } = this.#scope;
    const { metadata } = this.#owner;
    if (annotations === undefined && stableJson(status) === stableJson(this.#owner.status ?? {})) return;
    const next = {
      ...this.#owner,
      metadata: { ...metadata, annotations: { ...metadata?.annotations, ...annotations } },
      status,
    };
    this.#owner = await barrier.track(ref, next, this.#client.update(ref, next, { subresource: "status" }));
  }

  event(type: PlannedEvent["type"], reason: string, message: string): void {
    const { ref, recorder } = this.#scope;
    recorder.event(referenceTo(this.#owner, apiVersionOf(ref), ref.kind), type, reason, message);
  }

  get #client() {
    this.#scope.signal.throwIfAborted();
    return this.#scope.context.client;
  }

  get #reference() {
    return controllerReference(this.#owner, apiVersionOf(this.#scope.ref), this.#scope.ref.kind);
  }
}
