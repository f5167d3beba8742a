// Waits until a volume is attached to this node and cannot be detached.
//
// The controller detaches a volume only after it has removed it from `volumesAttached` of a Node that does not list it in
// `volumesInUse`. So the volume is safe once the response to a status update shows it in both.
import { hash } from "node:crypto";
import {
  attachmentName,
  uniqueVolumeName,
  type CsiVolumeId,
  type Node,
  type VolumeAttachment,
} from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import type { Platform } from "@triarch/platform";
import { ConfigError, orUndefined } from "../../containers/config-source.ts";
import { AttachLimitError } from "../attach-limit.ts";

export interface NodeReporter {
  /** The Node as the watch last showed it. */
  cached(): Node | undefined;
  /** `volumesInUse` has changed. */
  changed(): void;
  /** Updates the Node's status. @returns the response to an update that began after this call */
  report(): Promise<Node>;
}

export interface AttachmentContext {
  readonly client: Pick<KubeClient, "get">;
  readonly clock: Clock;
  readonly nodeName: string;
  readonly nodeReporter: NodeReporter;
}

/** After this the pod gets an event, and waits again. */
const attachWaitMs = 30_000;
const cachePollMs = 100;
/** The gRPC code. */
const resourceExhausted = 8;

/**
 * The caller must already report the volume as in use.
 * @param hasMutableLimit the driver reports changes of the node's attach limit, so a new pod would go elsewhere
 * @throws ConfigError if it is not attached in time, which is an AttachLimitError if the limit is the cause
 */
export async function awaitAttachment(
  platform: Platform,
  { client, clock, nodeName, nodeReporter }: AttachmentContext,
  { hasMutableLimit, ...volume }: CsiVolumeId & { readonly hasMutableLimit: boolean },
  signal: AbortSignal,
): Promise<VolumeAttachment> {
  const uniqueName = uniqueVolumeName(volume);
  const name = attachmentName(volume, nodeName, (text) => hash("sha256", text));
  const isAttached = (node: Node | undefined): boolean =>
    node?.status?.volumesAttached?.some((attached) => attached.name === uniqueName) === true;
  const notAttached = new ConfigError(`the volume is not attached to this node yet; see VolumeAttachment ${name}`);
  const deadlineMs = clock.monotonicMs() + attachWaitMs;
  while (!isAttached(nodeReporter.cached())) {
    if (clock.monotonicMs() > deadlineMs)
      throw hasMutableLimit && (await isOverLimit(client, name)) ? new AttachLimitError() : notAttached;
    await platform.timers.sleep(cachePollMs, { signal });
  }
  const node = await nodeReporter.report();
  if (!isAttached(node) || node.status?.volumesInUse?.includes(uniqueName) !== true) throw notAttached;
  const attachment = await client.get<VolumeAttachment>(resourceRefs.volumeAttachments, { name });
  if (attachment.status?.attached !== true || attachment.metadata?.deletionTimestamp !== undefined) throw notAttached;
  return attachment;
}

async function isOverLimit(client: AttachmentContext["client"], name: string): Promise<boolean> {
  const attachment = await orUndefined(client.get<VolumeAttachment>(resourceRefs.volumeAttachments, { name }));
  return attachment?.status?.attached !== true && attachment?.status?.attachError?.errorCode === resourceExhausted;
}
