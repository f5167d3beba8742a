import type { Deployment, Node, PersistentVolume, PersistentVolumeClaim, StorageClass } from "@triarch/apimachinery";
import { objectKey, resourceRefs, splitKey } from "@triarch/client";
import {
  folderObstacle,
  hasReclaimed,
  isBeingDeleted,
  localPathClass,
  localPathVolume,
  nameOf,
  needsLocalPath,
  rancherProvisioner,
  reclaimingNode,
  storageClassOf,
  unsupportedByLocalPath,
  volumeAnnotation,
  volumeAnnotations,
} from "@triarch/reconcile";
import { queueController, referenceTo, type Controller, type ControllerContext } from "../controller.ts";
import { ignore } from "../toolkit/errors.ts";
import { indexValue } from "../toolkit/shared-informers.ts";
import { findRancherProvisioner } from "./rancher-provisioner.ts";

const { persistentVolumes: volumeRef, persistentVolumeClaims: claimRef, storageClasses: classRef } = resourceRefs;
/** Neither a claim's key nor a volume's. */
const defaultClassKey = "/default-class";
/** For a claim that waits for another provisioner, or for its node. */
const recheckMs = 15_000;

/** Provisions and deletes local-path volumes. */
export function localPathProvisioner(context: ControllerContext): Controller {
  const { client, informers } = context;
  const volumes = informers.get<PersistentVolume>(volumeRef);
  const claims = informers.get<PersistentVolumeClaim>(claimRef);
  const classes = informers.get<StorageClass>(classRef).lister;
  const nodes = informers.get<Node>(resourceRefs.nodes);
  const deployments = informers.get<Deployment>(resourceRefs.deployments).lister;
  const releasedOn = informers.index<PersistentVolume>(volumeRef, "reclaiming", (volume) =>
    indexValue(reclaimingNode(volume)),
  );
  const recorder = context.recorder("local-path-provisioner");

  async function reconcile(key: string): Promise<number | void> {
    if (key === defaultClassKey && classes.list().length === 0)
      await client.create(classRef, localPathClass).catch(ignore(409));
    const [claim, volume] = [claims.lister.get(key), volumes.lister.get(key)];
    if (claim !== undefined && needsLocalPath(claim)) return provision(claim);
    if (volume !== undefined && !isBeingDeleted(volume)) await reclaim(volume);
  }

  async function findNode(name: string): Promise<Node | undefined> {
    return nodes.lister.get(name) ?? client.get<Node>(resourceRefs.nodes, { name }).catch(ignore(404));
  }

  async function provision(claim: PersistentVolumeClaim): Promise<number | void> {
    const subject = referenceTo(claim, "v1", claimRef.kind);
    const storageClass = classes.get(storageClassOf(claim));
    if (storageClass === undefined) throw new Error(`StorageClass "${storageClassOf(claim)}" not found`);
    const isRancher = volumeAnnotation(claim, "provisioner") === rancherProvisioner;
    const other = isRancher ? await findRancherProvisioner(client, deployments.list()) : undefined;
    if (other !== undefined) {
      const message = `Waiting for the Deployment ${objectKey(other)}; delete it to have triarch provision this class`;
      recorder.event(subject, "Normal", "ExternalProvisioning", message);
      return recheckMs;
    }
    const unsupported = unsupportedByLocalPath(claim, storageClass);
    if (unsupported !== undefined)
      return recorder.event(subject, "Warning", "ProvisioningFailed", `local-path does not support ${unsupported}`);
    const node = await findNode(volumeAnnotation(claim, "selectedNode") ?? "");
    if (node === undefined) {
      // Without the annotation, the scheduler selects another node.
      const metadata = {
        resourceVersion: subject.resourceVersion,
        annotations: { [volumeAnnotations.selectedNode]: null },
      };
      await client.patch(claimRef, splitKey(objectKey(claim)), { metadata }, { type: "merge" });
      return;
    }
    const obstacle = folderObstacle(storageClass, node);
    if (obstacle !== undefined) {
      recorder.event(subject, "Warning", "ProvisioningFailed", obstacle);
      return recheckMs;
    }
    // The size of a new volume is enforced, so its owner must be able to raise it.
    if (storageClass.allowVolumeExpansion === undefined) {
      const patch = {
        metadata: { resourceVersion: storageClass.metadata?.resourceVersion },
        allowVolumeExpansion: true,
      };
      await client.patch(classRef, { name: nameOf(storageClass) }, patch, { type: "merge" });
    }
    const volume = await client.create(volumeRef, localPathVolume(claim, storageClass, node)).catch(ignore(409));
    if (volume !== undefined)
      recorder.event(subject, "Normal", "ProvisioningSucceeded", `Successfully provisioned volume ${nameOf(volume)}`);
  }

  async function reclaim(volume: PersistentVolume): Promise<void> {
    const nodeName = reclaimingNode(volume);
    if (nodeName === undefined) return;
    const node = await findNode(nodeName);
    if (node !== undefined && !hasReclaimed(node, volume)) return;
    await client.delete(
      volumeRef,
      { name: nameOf(volume) },
      { preconditions: { resourceVersion: volume.metadata?.resourceVersion ?? "" } },
    );
  }

  const controller = queueController(context, "local-path", { concurrency: 4, reconcile });
  if (context.options.defaultStorageClass === true) controller.queue.add(defaultClassKey);
  claims.onChange(({ object }) => controller.queue.add(objectKey(object)));
  volumes.onChange(({ object }) => controller.queue.add(objectKey(object)));
  nodes.onChange(({ object }) => {
    for (const volume of releasedOn(nameOf(object))) controller.queue.add(objectKey(volume));
  });
  return controller;
}
