// Restores a copy into a new claim. The volume is created first, with the request, so no pod can start in an empty one.
import {
  defaultStorageAnnotations,
  isSizeLimited,
  localPath,
  localPathNode,
  placedOn,
  quantityValue,
  storageClassOf,
  volumeAnnotations,
  volumeCapacity,
  volumeCopies,
  volumeFolder,
  withVolumeAnnotations,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type StorageClass,
} from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { sourceOf, type VolumeCopy } from "@triarch/recovery";
import { OperationError } from "@triarch/reporting";
import { findClaim, requireNamespace, type ClaimName, type FoundClaim } from "./claim-lookup.ts";
import { nodeForNewClaim } from "./restore-choice.ts";
import { subjectOf, type RestoreContext, type RestoreIntent, type VolumeRestoreOutcome } from "./restore-options.ts";
import { interruptedRequestOf, newRequestId, withAwaitedRestore } from "./restore-request.ts";
import { awaitRestore, findAsideCopy, findCopy, type AsideCopy } from "./restore-steps.ts";

const { persistentVolumes: volumeRef, persistentVolumeClaims: claimRef } = resourceRefs;
const mebibyte = 2 ** 20;
/** A copy's size counts neither directories nor the unused part of each file's last block. */
const sizeFactor = 1.25;
/** For a copy whose claim is gone, if the backups do not have its size either. */
const sizeBytesMin = 1_024 * mebibyte;

export async function restoreToClaim(
  intent: RestoreIntent & { readonly toClaim: ClaimName },
  found: FoundClaim,
  context: RestoreContext,
): Promise<VolumeRestoreOutcome> {
  const { platform, client } = context;
  const { toClaim } = intent;
  const { claim: existing } = await findClaim(client, toClaim);
  const { items: volumes } = await client.list<PersistentVolume>(volumeRef);
  const requestOf = (volume: PersistentVolume) => interruptedRequestOf(volume, intent.digest, platform.clock.nowMs());
  const earlier = volumes.find(
    (volume) =>
      requestOf(volume) !== undefined &&
      (existing === undefined ? !volume.spec?.claimRef?.uid : existing.spec?.volumeName === volume.metadata?.name),
  );
  if (existing !== undefined && earlier === undefined) {
    throw new OperationError("alreadyExists", `claim ${toClaim.key} exists`, {
      remedy: "choose another name, or delete that claim first",
    });
  }
  if (earlier !== undefined) context.announce("Following the restore that this command has requested before.");
  const volume = earlier ?? (await createVolume(intent, found, context));
  if (existing === undefined) await client.create(claimRef, claimFor(volume));
  const remedy = `remove the new claim with \`kubectl -n ${toClaim.namespace} delete pvc ${toClaim.name}\``;
  const awaited = { volume: volume.metadata?.name ?? "", id: requestOf(volume) ?? "", remedy };
  const { ofMs } = await awaitRestore(awaited, context);
  return { claim: toClaim.key, path: intent.path, state: "done", ofMs };
}

async function createVolume(
  intent: RestoreIntent & { readonly toClaim: ClaimName },
  found: FoundClaim,
  context: RestoreContext,
): Promise<PersistentVolume> {
  const { platform, client } = context;
  const { namespace } = intent.toClaim;
  await requireNamespace(client, namespace, `create it with \`kubectl create namespace ${namespace}\``);
  const { items: nodes } = await client.list<Node>(resourceRefs.nodes);
  const { items: classes } = await client.list<StorageClass>(resourceRefs.storageClasses);
  const own = found.volume && localPathNode(found.volume);
  const aside = intent.setAside && (await findAsideCopy(intent, context));
  // With a volume, the node decides whether a point can serve. Without one, the copy describes the new claim.
  const orphan = own === undefined && aside === undefined ? await findCopy(intent, found, false, context) : undefined;
  const source = orphan === undefined ? found.volume : formerVolumeOf(orphan.copy);
  const blank = blankVolume(`pvc-${platform.random.uuid()}`, intent.toClaim, source, classes);
  const node = nodeForNewClaim(nodes, blank, { wanted: aside?.copy.node ?? intent.node, own });
  const { copy, text } = aside ?? orphan ?? (await findCopy(intent, found, node.metadata?.name === own, context));
  const id = newRequestId(intent.digest, platform.clock.nowMs(), platform.random.bytes(4).toString("hex"));
  const sized = { ...blank, spec: { ...blank.spec, capacity: { storage: sizeFor(copy, source) } } };
  // The size of set-aside files is not known, and only their own volume's is sure to fit.
  const isUnsized = copy.kind === "aside" && copy.volume !== source?.metadata?.name;
  const fitting = isUnsized ? withVolumeAnnotations(sized, { [volumeCopies.limitedAnnotation]: undefined }) : sized;
  const from = copy.kind === "aside" ? { kind: copy.kind, volume: copy.volume, atMs: copy.atMs } : sourceOf(copy);
  const volume = withAwaitedRestore(placedOn(node, fitting), { id, source: from, path: intent.path });
  // A quota must not leave a volume behind.
  await client.create(claimRef, claimFor(volume), { dryRun: true });
  context.announce(
    `Restoring ${subjectOf(intent)} from ${text}, into the new claim ${intent.toClaim.key} on ${node.metadata?.name}.`,
  );
  return client.create(volumeRef, volume);
}

function formerVolumeOf(copy: VolumeCopy): PersistentVolume | undefined {
  if (copy.kind !== "saved" || copy.shape === undefined) return undefined;
  const { capacity, accessModes, storageClassName, isLimited } = copy.shape;
  const spec = { capacity: { storage: capacity }, accessModes: [...accessModes], storageClassName };
  const annotations = { [volumeCopies.limitedAnnotation]: isLimited ? "true" : undefined };
  return withVolumeAnnotations({ metadata: { name: copy.volume }, spec }, annotations);
}

function blankVolume(
  name: string,
  { namespace, name: claimName }: ClaimName,
  source: PersistentVolume | undefined,
  classes: readonly StorageClass[],
): PersistentVolume {
  const ours = classes.filter(({ provisioner }) => provisioner === localPath.provisioner);
  const storageClass =
    classes.find(({ metadata }) => source !== undefined && metadata?.name === storageClassOf(source)) ??
    ours.find(({ metadata }) => defaultStorageAnnotations.some((key) => metadata?.annotations?.[key] === "true")) ??
    ours[0];
  const spec = {
    accessModes: source?.spec?.accessModes ?? ["ReadWriteOnce"],
    claimRef: { apiVersion: "v1", kind: claimRef.kind, namespace, name: claimName },
    persistentVolumeReclaimPolicy: storageClass?.reclaimPolicy ?? "Delete",
    storageClassName: storageClass?.metadata?.name ?? "",
  };
  return withVolumeAnnotations(
    { metadata: { name }, spec },
    {
      [volumeAnnotations.provisionedBy]: localPath.provisioner,
      [volumeFolder.classAnnotation]: storageClass?.parameters?.["nodePath"],
      // The files of a volume without a limit may exceed its size.
      [volumeCopies.limitedAnnotation]: source === undefined || isSizeLimited(source) ? "true" : undefined,
    },
  );
}

/** A copy of a limited volume fits its size, which never shrinks. */
export function sizeFor(copy: VolumeCopy | AsideCopy, source: PersistentVolume | undefined): string {
  const ownBytes = source === undefined ? sizeBytesMin : Number(quantityValue(volumeCapacity(source)));
  const fits = source !== undefined && isSizeLimited(source) && copy.volume === source.metadata?.name;
  const neededBytes = copy.kind === "saved" && !fits ? copy.sizeBytes * sizeFactor : 0;
  const own = neededBytes <= ownBytes ? source?.spec?.capacity?.["storage"] : undefined;
  return own ?? `${Math.ceil(Math.max(ownBytes, neededBytes) / mebibyte)}Mi`;
}

function claimFor({ metadata, spec = {} }: PersistentVolume): PersistentVolumeClaim {
  const { namespace = "", name = "" } = spec.claimRef ?? {};
  return {
    metadata: { namespace, name },
    spec: {
      accessModes: spec.accessModes ?? [],
      resources: { requests: spec.capacity ?? {} },
      storageClassName: spec.storageClassName ?? "",
      volumeName: metadata?.name ?? "",
    },
  };
}
