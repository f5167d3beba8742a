// Stores and prunes the ControllerRevisions of a DaemonSet or StatefulSet.
import type { ControllerRevision } from "@triarch/apimachinery";
import { objectKey, resourceRefs } from "@triarch/client";
import { expiredRevisions, isBeingDeleted, planRevision, type Revisioned } from "@triarch/reconcile";
import type { ControllerContext } from "../controller.ts";
import { StaleOwner, type OwnerControl } from "./owner-control.ts";

const ref = resourceRefs.controllerRevisions;

/** Returns the revision of the owner's template, after making it the newest in `history`. */
export async function recordRevision(
  context: ControllerContext,
  control: OwnerControl,
  { owner, history, hashLabel }: { owner: Revisioned; history: readonly ControllerRevision[]; hashLabel: string },
): Promise<ControllerRevision> {
  const { kind, revision } = planRevision(owner, history, hashLabel);
  if (kind === "keep" || isBeingDeleted(owner)) return revision;
  if (kind === "renumber") return control.patch(ref, revision, { revision: revision.revision });
  if (context.informers.get(ref).lister.get(objectKey(revision)) === undefined) return control.create(ref, revision);
  // The name belongs to another template or owner. The count is part of the hash.
  await control.updateStatus({ ...owner.status, collisionCount: (owner.status?.collisionCount ?? 0) + 1 });
  throw new StaleOwner();
}

/** Deletes the `unused` revisions beyond the owner's history limit. */
export async function pruneRevisions(
  control: OwnerControl,
  owner: Revisioned,
  unused: readonly ControllerRevision[],
): Promise<void> {
  for (const revision of expiredRevisions(owner, unused)) await control.delete(ref, revision);
}
