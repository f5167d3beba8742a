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
import { ConfigError } from "../../containers/config-source.ts";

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

/** The caller must already report the volume as in use. @throws ConfigError if it is not attached in time */
export async function awaitAttachment(
  platform: Platform,
  { client, clock, nodeName, nodeReporter }: AttachmentContext,
  volume: CsiVolumeId,
  signal: AbortSignal,
): Promise<VolumeAttachment> {
  const uniqueName = uniqueVolumeName(volume);
  const name = attachmentName(volume, nodeName, (text) => hash("sha256", text));
  const isAttached = (node: Node | undefined): boolean =>
    node?.status?.volumesAttached?.some((attached) => attached.name === uniqueName) === true;
  const notAttached = new ConfigError(`the volume is not attached to this node yet; see VolumeAttachment ${name}`);
  const deadlineMs = clock.monotonicMs() + attachWaitMs;
  while (!isAttached(nodeReporter.cached())) {
    if (clock.monotonicMs() > deadlineMs) throw notAttached;
    await platform.timers.sleep(cachePollMs, { signal });
  }
  const node = await nodeReporter.report();
  if (!isAttached(node) || node.status?.volumesInUse?.includes(uniqueName) !== true) throw notAttached;
  const attachment = await client.get<VolumeAttachment>(resourceRefs.volumeAttachments, { name });
  if (attachment.status?.attached !== true || attachment.metadata?.deletionTimestamp !== undefined) throw notAttached;
  return attachment;
}
