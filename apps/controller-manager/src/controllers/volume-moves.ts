import { localPathNode, type Node, type PersistentVolume, type StorageClass } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { abandonedNodeOf, awaitsBackup, nameOf, planVolumeMoves, planVolumeReturn } from "@triarch/reconcile";
import { queueController, type Controller, type ControllerContext } from "../controller.ts";
import { ignore } from "../toolkit/errors.ts";
import { indexValue } from "../toolkit/shared-informers.ts";
import { claimReferenceOf, podsByClaim } from "./volume-directories.ts";

const { persistentVolumes: volumeRef, nodes: nodeRef } = resourceRefs;
/** Each move changes the best node for the next, so one key stands for all. */
const allKey = "all";
/** While a volume waits for a node that fits. */
const recheckMs = 2_000;

/** Gives a node to each volume that is to be restored from the backups, and whose own Node does not exist. */
export function volumeMoveController(context: ControllerContext): Controller {
  const { client, informers, clock } = context;
  const volumes = informers.get<PersistentVolume>(volumeRef);
  const nodes = informers.get<Node>(nodeRef);
  const classes = informers.get<StorageClass>(resourceRefs.storageClasses).lister;
  const awaiting = informers.index<PersistentVolume>(volumeRef, "awaits-backup", (volume) =>
    indexValue(awaitsBackup(volume) ? allKey : undefined),
  );
  const abandoning = informers.index<PersistentVolume>(volumeRef, "abandoned-node", (volume) => {
    const node = abandonedNodeOf(volume);
    return node === undefined ? [] : [allKey, `/${node}`];
  });
  const podsUsing = podsByClaim(informers);
  const recorder = context.recorder("local-path-provisioner");

  async function reconcile(): Promise<number | void> {
    for (const volume of abandoning(allKey)) {
      const returned = planVolumeReturn(volume, (name) => nodes.lister.get(name));
      if (returned === undefined) continue;
      await client.update(volumeRef, returned);
      const message = `The node ${localPathNode(returned)} is back, so ${nameOf(volume)} returns to it`;
      recorder.event(claimReferenceOf(volume), "Normal", "VolumeMoved", message);
    }
    if (awaiting(allKey).every((volume) => nodes.lister.get(localPathNode(volume) ?? "") !== undefined)) return;
    const moves = planVolumeMoves({
      volumes: volumes.lister.list(),
      nodes: nodes.lister.list(),
      classes: classes.list(),
      podsUsing,
      nowMs: clock.nowMs(),
    });
    for (const { from, volume } of moves) {
      // A Node that the cache lacks may have just registered, with the files.
      if ((await client.get<Node>(nodeRef, { name: from }).catch(ignore(404))) !== undefined) continue;
      await client.update(volumeRef, volume);
      const message = `The node ${from} does not exist, so ${nameOf(volume)} is restored on ${localPathNode(volume)}`;
      recorder.event(claimReferenceOf(volume), "Normal", "VolumeMoved", message);
    }
    return recheckMs;
  }

  const controller = queueController(context, "volume-moves", { concurrency: 1, reconcile });
  volumes.onChange(({ object }) => {
    if (awaitsBackup(object) || abandonedNodeOf(object) !== undefined) controller.queue.add(allKey);
  });
  nodes.onChange(({ type, object }) => {
    if (type === "deleted" || abandoning(`/${nameOf(object)}`).length > 0) controller.queue.add(allKey);
  });
  return controller;
}
