// Plans what a move from k3s or kubeadm changes. The check reports this plan, and a restore carries it out.
import { deepCopy, deepEqual, type JsonObject } from "@triarch/apimachinery";
import { isCore, metadataOf, type SourceObject } from "../source-object.ts";
import { adaptations, type MoveFacts } from "./adaptations.ts";
import { type Component, serviceLbLabels } from "./components.ts";
import { removedObjects } from "./removals.ts";

export type MoveChange =
  | { readonly action: "remove"; readonly source: SourceObject; readonly component: Component }
  /** Its deletion had begun, and nothing that exists here has to finish it. */
  | { readonly action: "finishDeletion"; readonly source: SourceObject }
  | {
      readonly action: "adapt";
      readonly source: SourceObject;
      readonly object: JsonObject;
      /** Each completes a sentence that begins with the object. */
      readonly changes: readonly string[];
    };

/** @param sources need not be complete: a kind that is missing only gets no changes */
export function planMove(sources: readonly SourceObject[]): MoveChange[] {
  const removed = removedObjects(sources);
  const facts = { balancedServices: balancedServices(removed) };
  return sources.flatMap((source): MoveChange | [] => {
    const component = removed.get(source);
    return component === undefined ? (adapt(source, facts) ?? []) : { action: "remove", source, component };
  });
}

function adapt(source: SourceObject, facts: MoveFacts): MoveChange | undefined {
  const object = deepCopy(source.object);
  const changes = adaptations.flatMap((adaptation) => adaptation(source, object, facts) ?? []);
  if (changes.length === 0 || deepEqual(object, source.object)) return undefined;
  const { deletionTimestamp, finalizers = [] } = metadataOf({ object });
  // A Namespace waits for its content too.
  const isGone = deletionTimestamp !== undefined && finalizers.length === 0 && !isCore(source, "Namespace");
  return isGone ? { action: "finishDeletion", source } : { action: "adapt", source, object, changes };
}

function balancedServices(removed: ReadonlyMap<SourceObject, Component>): ReadonlySet<string> {
  const daemonSets = [...removed.keys()].filter(({ kind }) => kind === "DaemonSet");
  return new Set(
    daemonSets.flatMap((daemonSet) => {
      const { labels = {} } = metadataOf(daemonSet);
      // Earlier versions of k3s put the DaemonSet beside its Service.
      const { [serviceLbLabels.name]: name, [serviceLbLabels.namespace]: namespace = daemonSet.namespace } = labels;
      return name === undefined ? [] : `${namespace}/${name}`;
    }),
  );
}
