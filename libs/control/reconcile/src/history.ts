// ControllerRevisions: the template history of a DaemonSet or StatefulSet. Each holds the strategic merge patch that
// restores its template, which is what `kubectl rollout undo` sends.
import { type ControllerRevision, type JsonObject, parseExactJson, type PodTemplateSpec } from "@triarch/apimachinery";
import { nameHash, stableJson, type Owned } from "./objects.ts";
import { byCreation, compact, nameOf } from "./workload.ts";

/** The pod label that names the pod's revision. */
export const revisionLabel = "controller-revision-hash";
const namePrefixLengthMax = 223;

/** A workload that keeps a history. */
export interface Revisioned extends Owned {
  readonly spec?: { readonly template: PodTemplateSpec; readonly revisionHistoryLimit?: number };
  readonly status?: { readonly collisionCount?: number };
}

/** The revision of the owner's present template. A rollback renumbers an old revision instead of copying it. */
export function planRevision(
  owner: Revisioned,
  history: readonly ControllerRevision[],
  hashLabel: string,
): { readonly kind: "keep" | "renumber" | "create"; readonly revision: ControllerRevision } {
  // Keys are sorted because clients compare the patch byte for byte with their own.
  const patch = stableJson({ spec: { template: { ...owner.spec?.template, $patch: "replace" } } });
  const sorted = history.toSorted(byRevision);
  const next = Number(sorted.at(-1)?.revision ?? 0) + 1;
  const equal = sorted.findLast((revision) => stableJson(revision.data) === patch);
  if (equal !== undefined) {
    return equal === sorted.at(-1)
      ? { kind: "keep", revision: equal }
      : { kind: "renumber", revision: { ...equal, revision: next } };
  }
  const hash = nameHash(`${patch}${owner.status?.collisionCount ?? 0}`);
  const revision: ControllerRevision = {
    metadata: compact({
      name: `${nameOf(owner).slice(0, namePrefixLengthMax)}-${hash}`,
      namespace: owner.metadata?.namespace,
      labels: { ...owner.spec?.template.metadata?.labels, [hashLabel]: hash },
      annotations: owner.metadata?.annotations,
    }),
    data: parseExactJson(patch) as JsonObject,
    revision: next,
  };
  return { kind: "create", revision };
}

/** The oldest of the `unused` revisions, beyond `revisionHistoryLimit`. */
export function expiredRevisions(
  owner: Revisioned,
  unused: readonly ControllerRevision[],
): readonly ControllerRevision[] {
  const limit = owner.spec?.revisionHistoryLimit ?? 10;
  return limit < 0 ? [] : unused.toSorted(byRevision).slice(0, Math.max(0, unused.length - limit));
}

/** The pod template that a revision restores. */
export function templateOfRevision(revision: ControllerRevision): PodTemplateSpec | undefined {
  return (revision.data as Revisioned | undefined)?.spec?.template;
}

function byRevision(left: ControllerRevision, right: ControllerRevision): number {
  return Number(left.revision) - Number(right.revision) || byCreation(left, right);
}
