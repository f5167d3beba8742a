// The holder records of a store that has gone back in time. Any machine may have started any pod since.
import { localPath, type Node } from "@triarch/apimachinery";
import { isDeclaredOff } from "../node-condition.ts";
import { isOfNode, machineOf, type HolderRecord } from "./record.ts";

export interface Holders {
  readonly nodes: readonly Node[];
  readonly records: readonly HolderRecord[];
}

export interface RestoredHolders {
  /** As in the rows that are restored. */
  readonly past: Holders;
  /** The newest state of the cluster that is still known, if that is a later one. */
  readonly present: Holders | undefined;
  /** The procedure begins with making sure that the lost machines are off. */
  readonly hasLostMachines: boolean;
}

/** A machine that was removed keeps its record, because it has had no access since. The others must report again. */
export function recordsAfterRestore({ past, present, hasLostMachines }: RestoredHolders): readonly HolderRecord[] {
  const { nodes, records } = present ?? past;
  const byName = new Map(nodes.map((node) => [node.metadata?.name, node]));
  const pastOff = new Set(past.nodes.filter(isDeclaredOff).map(({ metadata }) => metadata?.name));
  const removed = records.filter((record) => !isOfNode(record, byName.get(record.node)));
  // A statement of the past says nothing of the present.
  const unreported = nodes.filter((node) => runsOwnKubelet(node) && !(present !== undefined && isDeclaredOff(node)));
  const wereLost = new Set(records.filter(({ unknown }) => unknown?.mayBeLost === true).map(({ id }) => id));
  return [
    ...removed,
    ...unreported.map((node): HolderRecord => {
      const [id, name] = [machineOf(node), node.metadata?.name ?? ""];
      const unknown = { mayBeLost: hasLostMachines || wereLost.has(id), hasPastTaint: pastOff.has(name) };
      return { id, node: name, pods: [], unknown };
    }),
  ];
}

/** The kubelets of other projects never report. */
function runsOwnKubelet({ metadata }: Node): boolean {
  return metadata?.annotations?.[localPath.rootAnnotation] !== undefined;
}
