// Creates and deletes the VolumeAttachments that a CSI driver's attacher carries out, and keeps `volumesAttached` of Nodes.
import { hash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import {
  attachmentName,
  claimNameOf,
  managedAttachAnnotation,
  parseTime,
  uniqueVolumeName,
  type CSIDriver,
  type CsiVolumeId,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  type Volume,
  type VolumeAttachment,
} from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { isFenced } from "@triarch/failover";
import {
  byCreation,
  claimNamesOf,
  controllerOf,
  hasEnded,
  isBeingDeleted,
  isOutOfService,
  nameOf,
  planAttachments,
  uidOf,
  type Attachment,
  type NodeVolumes,
  type VolumeDemand,
} from "@triarch/reconcile";
import { queueController, referenceTo, type Controller, type ControllerContext } from "../controller.ts";
import { ignore, settleAll } from "../toolkit/errors.ts";
import { WriteBarrier } from "../toolkit/write-barrier.ts";

interface Demand extends VolumeDemand {
  readonly pod: Pod;
  readonly persistentVolume: string;
  readonly source: CsiVolumeId;
}

interface Existing extends Attachment {
  readonly object: VolumeAttachment;
}

const { volumeAttachments: attachmentRef, nodes: nodeRef } = resourceRefs;
/** On a VolumeAttachment: the volume's unique name, which must stay known if the PersistentVolume is removed by force. */
const volumeAnnotation = "triarch.dev/volume";
const everything = "all";
const barrierPollMs = 20;
/** After this, a pod gets an event about an attacher that has not responded. */
const attachPatienceMs = 120_000;
const writesInFlightMax = 32;

export function attachDetachController(context: ControllerContext): Controller {
  const { client, informers } = context;
  const pods = informers.get<Pod>(resourceRefs.pods);
  const nodes = informers.get<Node>(nodeRef);
  const claims = informers.get<PersistentVolumeClaim>(resourceRefs.persistentVolumeClaims);
  const volumes = informers.get<PersistentVolume>(resourceRefs.persistentVolumes);
  const drivers = informers.get<CSIDriver>(resourceRefs.csiDrivers);
  const attachments = informers.get<VolumeAttachment>(attachmentRef);
  const podsWithClaims = informers.index<Pod>(resourceRefs.pods, "placed-with-claims", (pod) =>
    needsClaims(pod) ? [everything] : [],
  );
  const recorder = context.recorder("attachdetach-controller");
  let barrier = new WriteBarrier(context);
  /** The newest event about each demand, so that a round repeats none. */
  let announced = new Map<string, string>();

  async function reconcile(): Promise<number | void> {
    if (!(await barrier.isOpen())) return barrierPollMs;
    barrier = new WriteBarrier(context);
    const demands = podsWithClaims(everything)
      .toSorted(byCreation)
      .flatMap((pod) => (pod.spec?.volumes ?? []).flatMap((volume) => demandOf(pod, volume) ?? []));
    const existing = attachments.lister.list().flatMap((object) => existingOf(object) ?? []);
    const known = new Map(nodes.lister.list().map((node) => [nameOf(node), node]));
    const plan = planAttachments(demands, existing, new Map([...known].map(([name, node]) => [name, volumesOf(node)])));
    announce(demands, new Set(plan.blocked));
    const writes = [
      ...plan.detach.map((attachment) => () => detach(attachment)),
      ...plan.attach.map((demand) => () => attach(demand)),
      ...[...plan.report].map(
        ([name, attached]) =>
          () =>
            report(known.get(name) ?? {}, attached),
      ),
    ];
    // A write that fails does not hold back the others.
    const started: Promise<void>[] = [];
    for (const write of writes) {
      started.push(write());
      if (started.length % writesInFlightMax === 0) await Promise.allSettled(started.slice(-writesInFlightMax));
    }
    await settleAll(started);
    return existing.some(({ isAttached }) => !isAttached) ? attachPatienceMs / 4 : undefined;
  }

  function demandOf(pod: Pod, podVolume: Volume): Demand | undefined {
    const claimName = claimNameOf(pod, podVolume);
    const claim = claimName === undefined ? undefined : claims.lister.get(`${pod.metadata?.namespace}/${claimName}`);
    if (claim?.status?.phase !== "Bound") return undefined;
    if (podVolume.ephemeral !== undefined && controllerOf(claim)?.uid !== uidOf(pod)) return undefined;
    const persistentVolume = claim.spec?.volumeName ?? "";
    const { csi: source, claimRef, accessModes = [] } = volumes.lister.get(persistentVolume)?.spec ?? {};
    if (source === undefined || claimRef?.uid !== uidOf(claim)) return undefined;
    if (drivers.lister.get(source.driver)?.spec.attachRequired === false) return undefined;
    const isShared = accessModes.includes("ReadWriteMany") || accessModes.includes("ReadOnlyMany");
    return {
      volume: uniqueVolumeName(source),
      node: pod.spec?.nodeName ?? "",
      isShared,
      pod,
      persistentVolume,
      source,
    };
  }

  /** An attachment of an unknown volume is left alone. */
  function existingOf(object: VolumeAttachment): Existing | undefined {
    const source = volumes.lister.get(object.spec.source.persistentVolumeName ?? "")?.spec?.csi;
    const volume = object.metadata?.annotations?.[volumeAnnotation] ?? (source && uniqueVolumeName(source));
    if (volume === undefined) return undefined;
    const isAttached = object.status?.attached === true;
    return { volume, node: object.spec.nodeName, isAttached, isDeleting: isBeingDeleted(object), object };
  }

  async function attach(demand: Demand): Promise<void> {
    const { volume, node: nodeName, source, persistentVolume: persistentVolumeName } = demand;
    const object: VolumeAttachment = {
      metadata: { name: nameFor(demand), annotations: { [volumeAnnotation]: volume } },
      spec: { attacher: source.driver, nodeName, source: { persistentVolumeName } },
    };
    await barrier.track(attachmentRef, object, client.create(attachmentRef, object));
  }

  async function detach({ object }: Existing): Promise<void> {
    const request = client.delete(attachmentRef, { name: nameOf(object) }, { preconditions: { uid: uidOf(object) } });
    await barrier.track(attachmentRef, object, request).catch(ignore(404));
  }

  async function report(node: Node, attached: readonly string[]): Promise<void> {
    const patch = {
      metadata: { resourceVersion: node.metadata?.resourceVersion },
      status: { volumesAttached: attached.length === 0 ? null : attached.map((name) => ({ name, devicePath: "" })) },
    };
    const options = { type: "merge", subresource: "status" } as const;
    await barrier.track(nodeRef, node, client.patch<Node>(nodeRef, { name: nameOf(node) }, patch, options));
  }

  function announce(demands: readonly Demand[], blocked: ReadonlySet<Demand>): void {
    const previous = announced;
    announced = new Map();
    for (const demand of demands.filter(({ pod }) => pod.status?.phase === "Pending")) {
      const event = eventOf(
        demand,
        blocked.has(demand),
        attachments.lister.get(nameFor(demand)),
        context.clock.nowMs(),
      );
      if (event === undefined) continue;
      const key = `${uidOf(demand.pod)}/${demand.volume}`;
      announced.set(key, event[2]);
      if (previous.get(key) !== event[2]) recorder.event(referenceTo(demand.pod, "v1", "Pod"), ...event);
    }
  }

  const controller = queueController(context, "attach-detach", { concurrency: 1, reconcile });
  const enqueue = (): void => controller.queue.add(everything);
  pods.onChange((event) => {
    const isSame = event.type === "updated" && placementOf(event.previous) === placementOf(event.object);
    const versions = event.type === "updated" ? [event.previous, event.object] : [event.object];
    if (!isSame && versions.some((pod) => claimNamesOf(pod).length > 0)) enqueue();
  });
  nodes.onChange((event) => {
    if (event.type !== "updated" || !isDeepStrictEqual(volumesOf(event.previous), volumesOf(event.object))) enqueue();
  });
  for (const informer of [claims, volumes, drivers, attachments]) informer.onChange(enqueue);
  return controller;
}

function needsClaims(pod: Pod): boolean {
  return (pod.spec?.nodeName ?? "") !== "" && !hasEnded(pod) && claimNamesOf(pod).length > 0;
}

/** A pod that was replaced while the watch was down arrives as an update. */
function placementOf(pod: Pod): string {
  return `${uidOf(pod)}/${pod.spec?.nodeName}/${hasEnded(pod)}`;
}

function volumesOf(node: Node): NodeVolumes {
  return {
    attached: (node.status?.volumesAttached ?? []).map(({ name }) => name),
    inUse: node.status?.volumesInUse ?? [],
    isManaged: node.metadata?.annotations?.[managedAttachAnnotation] === "true",
    isOutOfService: isOutOfService(node) || isFenced(node),
  };
}

function nameFor({ source, node }: Demand): string {
  return attachmentName(source, node, (text) => hash("sha256", text));
}

function eventOf(
  { persistentVolume }: Demand,
  isBlocked: boolean,
  attachment: VolumeAttachment | undefined,
  nowMs: number,
): readonly [type: "Normal" | "Warning", reason: string, message: string] | undefined {
  const subject = `for volume "${persistentVolume}"`;
  if (isBlocked) {
    const cause = "Volume is already exclusively attached to one node and can't be attached to another";
    return ["Warning", "FailedAttachVolume", `Multi-Attach error ${subject} ${cause}`];
  }
  if (attachment === undefined || isBeingDeleted(attachment)) return undefined;
  const { attached, attachError } = attachment.status ?? {};
  if (attached === true) return ["Normal", "SuccessfulAttachVolume", `AttachVolume.Attach succeeded ${subject}`];
  const waitedMs = nowMs - (parseTime(attachment.metadata?.creationTimestamp ?? "") ?? nowMs);
  if (attachError === undefined && waitedMs < attachPatienceMs) return undefined;
  const { message = `timed out waiting for the attacher of ${attachment.spec.attacher}; check that it runs` } =
    attachError ?? {};
  return ["Warning", "FailedAttachVolume", `AttachVolume.Attach failed ${subject} : ${message}`];
}
