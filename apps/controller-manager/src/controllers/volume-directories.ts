// The provisioner's part in the protocols of volume-directory.ts and file-restore.ts in @triarch/apimachinery.
import {
  awaitsAcceptedDirectory,
  fileRestore,
  fileRestoreOf,
  localPath,
  localPathNode,
  volumeCopies,
  volumeDirectory,
  type Node,
  type PersistentVolume,
  type Pod,
} from "@triarch/apimachinery";
import { objectKey, resourceRefs, splitKey } from "@triarch/client";
import {
  claimNamesOf,
  directoryMarks,
  hasEnded,
  isBeingDeleted,
  nameOf,
  planDirectory,
  planRestoreEnd,
  uidOf,
  volumeWarnings,
  type PlannedEvent,
} from "@triarch/reconcile";
import { queueController, type Controller, type ControllerContext } from "../controller.ts";
import { ignore } from "../toolkit/errors.ts";
import { indexValue, type SharedInformers } from "../toolkit/shared-informers.ts";

const { persistentVolumes: volumeRef } = resourceRefs;

/** Withdraws the requests for directories and files that nodes have served, and labels the volumes whose data is missing. */
export function volumeDirectoryController(context: ControllerContext): Controller {
  const { client, informers } = context;
  const volumes = informers.get<PersistentVolume>(volumeRef);
  const nodes = informers.get<Node>(resourceRefs.nodes);
  const volumesOn = informers.index<PersistentVolume>(volumeRef, "local-path-node", (volume) =>
    indexValue(localPathNode(volume)),
  );
  const podsUsing = podsByClaim(informers);
  const recorder = context.recorder("local-path-provisioner");
  /** The messages of each volume's present warnings, so that each is recorded once. At most one entry a volume. */
  const warned = new Map<string, readonly string[]>();

  async function reconcile(name: string): Promise<void> {
    const volume = volumes.lister.get(name);
    const nodeName = volume && localPathNode(volume);
    if (volume === undefined || nodeName === undefined) return void warned.delete(name);
    const node =
      nodes.lister.get(nodeName) ?? (await client.get<Node>(resourceRefs.nodes, { name: nodeName }).catch(ignore(404)));
    const awaitsFiles = node !== undefined && typeof fileRestoreOf(volume) === "object";
    if (awaitsFiles || awaitsAcceptedDirectory(volume)) await deletePodsElsewhere(volume, nodeName);
    const [marks, end] = [directoryMarks(volume, node), planRestoreEnd(volume, node)];
    if (end !== undefined || planDirectory(volume, node) !== undefined) {
      const ended = end && {
        [fileRestore.requestAnnotation]: null,
        [fileRestore.outcomeAnnotation]: JSON.stringify(end.outcome),
      };
      const metadata = {
        resourceVersion: volume.metadata?.resourceVersion,
        annotations: { [volumeDirectory.stateAnnotation]: marks.state ?? null, ...ended },
        labels: { [volumeDirectory.missingLabel]: marks.missing ?? null },
      };
      await client.patch(volumeRef, { name }, { metadata }, { type: "merge" });
    }
    if (end !== undefined) return record(volume, end.event);
    const warnings = volumeWarnings(volume, node, marks);
    for (const warning of warnings) if (!warned.get(name)?.includes(warning.message)) record(volume, warning);
    warned.set(
      name,
      warnings.map(({ message }) => message),
    );
  }

  function record(volume: PersistentVolume, { type, reason, message }: PlannedEvent): void {
    if (volume.spec?.claimRef !== undefined) recorder.event(claimReferenceOf(volume), type, reason, message);
  }

  /** A pod that waits on the volume's former node would wait for ever. */
  async function deletePodsElsewhere({ spec }: PersistentVolume, nodeName: string): Promise<void> {
    for (const pod of podsUsing(`${spec?.claimRef?.namespace}/${spec?.claimRef?.name}`)) {
      if ((pod.spec?.nodeName || nodeName) === nodeName || hasEnded(pod) || isBeingDeleted(pod)) continue;
      const options = { preconditions: { uid: uidOf(pod) } };
      await client.delete(resourceRefs.pods, splitKey(objectKey(pod)), options).catch(ignore(404, 409));
    }
  }

  const controller = queueController(context, "volume-directories", { concurrency: 4, reconcile });
  volumes.onChange(({ object }) => localPathNode(object) !== undefined && controller.queue.add(nameOf(object)));
  nodes.onChange((event) => {
    const hasChanged = (key: string): boolean =>
      event.type !== "updated" ||
      event.object.metadata?.annotations?.[key] !== event.previous.metadata?.annotations?.[key];
    if (![localPath.restoredAnnotation, volumeCopies.reportAnnotation].some(hasChanged)) return;
    for (const volume of volumesOn(nameOf(event.object))) controller.queue.add(nameOf(volume));
  });
  return controller;
}

/** By the claim's `namespace/name`. */
export function podsByClaim(informers: SharedInformers): (claim: string) => readonly Pod[] {
  return informers.index<Pod>(resourceRefs.pods, "claims", (pod) =>
    claimNamesOf(pod).map((name) => `${pod.metadata?.namespace}/${name}`),
  );
}

export function claimReferenceOf({ spec }: PersistentVolume) {
  return { ...spec?.claimRef, apiVersion: "v1", kind: "PersistentVolumeClaim" };
}
