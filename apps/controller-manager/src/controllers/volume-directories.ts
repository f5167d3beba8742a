// The provisioner's part in the protocol of volume-directory.ts in @triarch/apimachinery.
import {
  acceptEmptyCommand,
  awaitsAcceptedDirectory,
  folderOfVolume,
  localPath,
  localPathNode,
  volumeDirectory,
  type Node,
  type PersistentVolume,
  type Pod,
} from "@triarch/apimachinery";
import { objectKey, resourceRefs, splitKey } from "@triarch/client";
import { claimNamesOf, hasEnded, isBeingDeleted, nameOf, planDirectory, uidOf } from "@triarch/reconcile";
import { queueController, type Controller, type ControllerContext } from "../controller.ts";
import { ignore } from "../toolkit/errors.ts";
import { indexValue } from "../toolkit/shared-informers.ts";

const { persistentVolumes: volumeRef } = resourceRefs;

/** Withdraws the requests for directories that nodes have served, and labels the volumes whose data is missing. */
export function volumeDirectoryController(context: ControllerContext): Controller {
  const { client, informers } = context;
  const volumes = informers.get<PersistentVolume>(volumeRef);
  const nodes = informers.get<Node>(resourceRefs.nodes);
  const volumesOn = informers.index<PersistentVolume>(volumeRef, "local-path-node", (volume) =>
    indexValue(localPathNode(volume)),
  );
  const podsUsing = informers.index<Pod>(resourceRefs.pods, "claims", (pod) =>
    claimNamesOf(pod).map((name) => `${pod.metadata?.namespace}/${name}`),
  );
  const recorder = context.recorder("local-path-provisioner");

  async function reconcile(name: string): Promise<void> {
    const volume = volumes.lister.get(name);
    const nodeName = volume && localPathNode(volume);
    if (volume === undefined || nodeName === undefined) return;
    const node =
      nodes.lister.get(nodeName) ?? (await client.get<Node>(resourceRefs.nodes, { name: nodeName }).catch(ignore(404)));
    if (awaitsAcceptedDirectory(volume)) await deletePodsElsewhere(volume, nodeName);
    const plan = planDirectory(volume, node);
    if (plan === undefined) return;
    const { state, missing } = plan;
    const metadata = {
      resourceVersion: volume.metadata?.resourceVersion,
      annotations: { [volumeDirectory.stateAnnotation]: state ?? null },
      labels: { [volumeDirectory.missingLabel]: missing ?? null },
    };
    await client.patch(volumeRef, { name }, { metadata }, { type: "merge" });
    if (missing === undefined) return;
    const cause = missing === "node" ? `its node ${nodeName} does not exist` : `${nodeName} lacks its directory`;
    const folder = missing === "directory" && state === "requested" ? folderOfVolume(volume) : undefined;
    const remedy =
      folder !== undefined
        ? `create or mount the folder ${folder} there`
        : `bring it back, or run \`${acceptEmptyCommand(volume, missing)}\` to start without its data`;
    const claim = { ...volume.spec?.claimRef, apiVersion: "v1", kind: "PersistentVolumeClaim" };
    recorder.event(claim, "Warning", "VolumeMissing", `No pod can use the claim, because ${cause}; ${remedy}`);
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
    const reportOf = ({ metadata }: Node) => metadata?.annotations?.[localPath.restoredAnnotation];
    if (event.type === "updated" && reportOf(event.object) === reportOf(event.previous)) return;
    for (const volume of volumesOn(nameOf(event.object))) controller.queue.add(nameOf(volume));
  });
  return controller;
}
