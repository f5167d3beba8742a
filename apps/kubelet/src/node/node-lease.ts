// The node's Lease: its small, frequent heartbeat.
import { type Lease, microTimeText, type Node } from "@triarch/apimachinery";
import { backoffDelayMs, type Clock } from "@triarch/base";
import { ApiError, resourceRefs, type KubeClient } from "@triarch/client";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";

const namespace = "kube-node-lease";
/** A stuck attempt must leave time for others within the node monitor's grace period of 40 s. */
const attemptTimeoutMs = 10_000;
/** The wait after a failure doubles from this, up to the period. */
const retryFirstMs = 200;

export interface NodeLeaseOptions {
  readonly client: Pick<KubeClient, "get" | "create" | "update">;
  readonly clock: Clock;
  readonly logger: Logger;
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
  const spec = { holderIdentity: name, leaseDurationSeconds, renewTime: microTimeText(clock.nowMs()) };
  const present = known ?? (await client.get<Lease>(resourceRefs.leases, { namespace, name }, bounded).catch(ifAbsent));
  if (present !== undefined) return client.update<Lease>(resourceRefs.leases, { ...present, spec }, bounded);
  const uid = (await client.get<Node>(resourceRefs.nodes, { name }, bounded).catch(ifAbsent))?.metadata?.uid;
  const owners = uid === undefined ? {} : { ownerReferences: [{ apiVersion: "v1", kind: "Node", name, uid }] };
  return client.create<Lease>(resourceRefs.leases, { metadata: { namespace, name, ...owners }, spec });
}

function ifAbsent(error: unknown): undefined {
  if (error instanceof ApiError && error.code === 404) return undefined;
  throw error;
}
