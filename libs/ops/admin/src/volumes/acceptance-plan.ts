// Decides whether a claim may get an empty volume, and where. Pure.
import {
  acceptEmptyCommand,
  awaitsAcceptedDirectory,
  fileRestore,
  fileRestoreOf,
  isReady,
  localPathNode,
  missingPartOf,
  placedOn,
  unusableFolderOn,
  volumeDirectory,
  withVolumeAnnotations,
  type Node,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { OperationError } from "@triarch/reporting";
import { eitherRemovalText } from "../cluster/removal.ts";

export interface AcceptanceFacts {
  readonly volume: PersistentVolume;
  /** The volume's node, and the one that is to have the empty directory. Undefined: there is no such Node. */
  readonly node: Node | undefined;
  readonly target: Node | undefined;
  readonly targetName: string;
  readonly now: string;
}

export type AcceptancePlan =
  /** One conditional write holds the whole decision, so an interruption leaves nothing half done. */
  | { readonly kind: "request"; readonly volume: PersistentVolume }
  | { readonly kind: "pending" }
  | { readonly kind: "done"; readonly acceptedAt: string };

/** @throws OperationError unless the data is known to be missing, and the target can take the volume */
export function planAcceptance(facts: AcceptanceFacts): AcceptancePlan {
  const { volume, node, targetName } = facts;
  const isInPlace = node !== undefined && localPathNode(volume) === targetName;
  const isPending = awaitsAcceptedDirectory(volume);
  if (isPending && isInPlace && fileRestoreOf(volume) === undefined) return { kind: "pending" };
  if (isPending || missingPartOf(volume, node) !== undefined)
    return { kind: "request", volume: requestedOn(usableTarget(facts), facts) };
  const acceptedAt = volume.metadata?.annotations?.[volumeDirectory.acceptedAnnotation];
  if (acceptedAt !== undefined && isInPlace && isReady(node)) return { kind: "done", acceptedAt };
  throw nothingMissing(volume, node ?? {});
}

function nothingMissing(volume: PersistentVolume, node: Node): OperationError {
  const name = localPathNode(volume);
  if (!isReady(node)) {
    const remedy = `bring it back, or run ${eitherRemovalText(name ?? "")} if it is gone for good, and then \`${acceptEmptyCommand(volume, "node")}\``;
    return new OperationError("rejected", `node ${name} is not ready, and may still have the claim's data`, { remedy });
  }
  return new OperationError(
    "rejected",
    `node ${name} reports no missing directory for the claim; nothing was changed`,
    {
      remedy: "`triarch status` names the claims that lack their data",
    },
  );
}

function usableTarget({ volume, target, targetName }: AcceptanceFacts): Node {
  const remedy = `choose one from \`kubectl get nodes\`, and run \`${acceptEmptyCommand(volume, "node")}\``;
  if (target === undefined) throw new OperationError("notFound", `there is no node ${targetName}`, { remedy });
  if (!isReady(target)) throw new OperationError("rejected", `node ${targetName} is not ready`, { remedy });
  return target;
}

function requestedOn(target: Node, { volume, targetName, now }: AcceptanceFacts): PersistentVolume {
  const folder = unusableFolderOn(target, volume);
  if (folder !== undefined) {
    const message = `node ${targetName} has not reported that it can keep volumes in ${folder}`;
    throw new OperationError("rejected", message, { remedy: "try again shortly, or choose another node with --node" });
  }
  return withVolumeAnnotations(placedOn(target, volume), {
    [volumeDirectory.stateAnnotation]: "requested",
    [volumeDirectory.acceptedAnnotation]: now,
    // A restore that ended later would replace what the pods have written.
    [fileRestore.requestAnnotation]: undefined,
    [fileRestore.outcomeAnnotation]: undefined,
  });
}
