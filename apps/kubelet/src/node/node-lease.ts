// The node's Lease: its small, frequent heartbeat.
import { type Lease, microTimeText, type Node, type OwnerReference } from "@triarch/apimachinery";
import { backoffDelayMs, type Clock } from "@triarch/base";
import { ApiError, type KubeClient, type Lister, resourceRefs } from "@triarch/client";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";

const namespace = "kube-node-lease";
/** A stuck attempt must leave time for others within the node monitor's grace period of 40 s. */
const attemptTimeoutMs = 10_000;
/** The wait after a failure doubles from this, up to the period. */
const retryFirstMs = 200;
/** The owner can be set at a later renewal, so its read must not delay this one for long. */
const ownerTimeoutMs = 1_000;

export interface NodeLeaseOptions {
  readonly client: Pick<KubeClient, "get" | "create" | "update">;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly nodes: Pick<Lister<Node>, "get">;
  readonly nodeName: string;
  readonly leasePeriodMs: number;
  readonly leaseDurationSeconds: number;
}

/** Renews the Lease until the signal aborts. Waits count from an attempt's start, so a slow one does not delay the next. */
export async function keepNodeLease(
  platform: Platform,
  options: NodeLeaseOptions,
  signal: AbortSignal,
  sleep = (ms: number): Promise<void> => platform.timers.sleep(ms, { signal }).catch(() => undefined),
): Promise<void> {
  const { clock, logger, leasePeriodMs } = options;
  let lease: Lease | undefined;
  let failures = 0;
  while (!signal.aborted) {
    const startedMs = clock.monotonicMs();
    try {
      lease = await renew(platform, options, lease);
      failures = 0;
    } catch (error) {
      // It may have been changed or deleted, so the next attempt reads it again.
      lease = undefined;
      failures += 1;
      logger.warn({ error: String(error) }, "failed to renew node lease, retrying");
    }
    const waitMs =
      failures === 0 ? leasePeriodMs : backoffDelayMs(failures - 1, { firstMs: retryFirstMs, maxMs: leasePeriodMs });
    await sleep(Math.max(0, startedMs + waitMs - clock.monotonicMs()));
  }
}

async function renew(platform: Platform, options: NodeLeaseOptions, known: Lease | undefined): Promise<Lease> {
  const { client, clock, nodeName: name, leaseDurationSeconds } = options;
  const bounded = { signal: platform.timers.timeout(attemptTimeoutMs) };
  const present = known ?? (await client.get<Lease>(resourceRefs.leases, { namespace, name }, bounded).catch(ifAbsent));
  const owner = await newOwner(platform, options, present);
  const metadata = { namespace, name, ...present?.metadata, ...(owner && { ownerReferences: [owner] }) };
  const spec = { holderIdentity: name, leaseDurationSeconds, renewTime: microTimeText(clock.nowMs()) };
  if (present === undefined) return client.create<Lease>(resourceRefs.leases, { metadata, spec });
  return client.update<Lease>(resourceRefs.leases, { ...present, metadata, spec }, bounded);
}

/**
 * The Node, unless it owns the Lease already or cannot be read. The cache only says when to look: after a restore it may
 * have a Node that the store does not, and the garbage collector would delete a Lease with that owner.
 */
async function newOwner(
  platform: Platform,
  { client, nodes, nodeName: name }: NodeLeaseOptions,
  lease: Lease | undefined,
): Promise<OwnerReference | undefined> {
  const ownerUid = lease?.metadata?.ownerReferences?.find(({ kind }) => kind === "Node")?.uid;
  if (ownerUid !== undefined && ownerUid === nodes.get(name)?.metadata?.uid) return undefined;
  const bounded = { signal: platform.timers.timeout(ownerTimeoutMs) };
  const node = await client.get<Node>(resourceRefs.nodes, { name }, bounded).catch(() => undefined);
  const uid = node?.metadata?.uid;
  return uid === undefined || uid === ownerUid ? undefined : { apiVersion: "v1", kind: "Node", name, uid };
}

function ifAbsent(error: unknown): undefined {
  if (error instanceof ApiError && error.code === 404) return undefined;
  throw error;
}
