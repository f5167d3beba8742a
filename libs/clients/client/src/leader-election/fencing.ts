// Early takeover from a holder whose server is lost. The fence makes it safe at any moment: once the Lease has another
// holder, no write of the former one is committed. The timings here only avoid deposing a holder that still works.
import type { Lease } from "@triarch/apimachinery";
import type { BalancedKubeClient } from "../kube-client.ts";
import type { KubeClient } from "../types.ts";

/**
 * A standby takes over when the holder's server is lost, and its own reads have found the Lease unchanged for this long.
 * Those reads need a quorum, so a holder that works has had the chance to renew three times.
 */
const takeoverAfterMs = 650;
/**
 * A read that succeeds proves that most servers work. If they do not look healthy, the holder's may only be slow, and the
 * holder may need this long to notice that.
 */
const doubtfulTakeoverAfterMs = 2_000;
/**
 * A holder that has renewed without its server was not lost with it. Its renewals can be far slower than the standby's
 * reads, which may go to a less busy server.
 */
const survivorTakeoverAfterMs = 5_000;
/**
 * A standby that sees the Lease change after a longer gap has missed renewals, so it may be the one that was cut off. Its
 * probes then recover one server at a time, and the holder, which noticed nothing, renews no faster than usual.
 */
export const outOfTouchAfterMs = 3_000;
/** When the standby's reads are slow, so are the holder's renewals. It waits this many times its slowest read more. */
const slowReadFactor = 2;
/** Other standbys leave the Lease to the successor for this long, because it has the caches. */
export const successorLeadMs = 400;
/** While its server is lost, the holder renews and standbys read the Lease at this interval. */
export const alertPeriodMs = 250;
/** The holder keeps that interval for this long after its server is back. A standby, whose probes back off, learns it later. */
export const alertAfterReturnMs = 10_000;

/** A released candidate keeps the annotations when it takes over, so they count only for the holder that they name. */
const holderAnnotation = "triarch.dev/fenced-holder";
const serverAnnotation = "triarch.dev/holder-server";
/** Names the holder if it wrote this version while its own server was unhealthy. */
const survivorAnnotation = "triarch.dev/outlived-server";

type Annotations = Readonly<Record<string, string>>;

/** A candidate's promise that it sends every write of its term with the fencing token. */
export interface Fencing extends Pick<BalancedKubeClient, "servers" | "onServerEvent" | "onSuspicion"> {
  /** The URL of the API server on this candidate's machine, as `servers` has it. */
  readonly server: string;
  /** Receives the token before `lead` is called, and again if it changes. */
  readonly onToken: (token: string) => void;
  /** Sends the token. Renewals use it, so that a holder loses the Lease if no server accepts its writes. */
  readonly client: KubeClient;
}

export function withFencingAnnotations(current: Annotations, identity: string, fencing: Fencing): Annotations {
  const { [survivorAnnotation]: _, ...kept } = current;
  const annotations = { ...kept, [holderAnnotation]: identity, [serverAnnotation]: fencing.server };
  return isOwnServerUnhealthy(fencing) ? { ...annotations, [survivorAnnotation]: identity } : annotations;
}

export function survivorOf(lease: Lease): string | undefined {
  return lease.metadata?.annotations?.[survivorAnnotation];
}

/** Whether the holder is fenced, and its server is unhealthy. */
export function isHolderServerUnhealthy(lease: Lease | undefined, fencing: Fencing | undefined): boolean {
  const annotations = lease?.metadata?.annotations ?? {};
  const holder = lease?.spec?.holderIdentity;
  if (fencing === undefined || !holder || annotations[holderAnnotation] !== holder) return false;
  return fencing.servers().some(({ url, healthy }) => url === annotations[serverAnnotation] && !healthy);
}

/** Whether the holder is fenced, and its server is unhealthy while another one is healthy. */
export function isHolderServerLost(lease: Lease | undefined, fencing: Fencing | undefined): boolean {
  const servers = fencing?.servers() ?? [];
  return isHolderServerUnhealthy(lease, fencing) && servers.some(({ healthy }) => healthy);
}

export function isOwnServerUnhealthy(fencing: Fencing | undefined): boolean {
  return fencing?.servers().some(({ url, healthy }) => url === fencing.server && !healthy) ?? false;
}

/** @param loss.slowestReadMs of the reads since the loss, but for the first, which may have waited for an election */
export function takeoverDelayMs(
  loss: { readonly slowestReadMs: number; readonly hasHolderSurvived: boolean },
  fencing: Fencing | undefined,
): number {
  const slackMs = slowReadFactor * loss.slowestReadMs;
  if (loss.hasHolderSurvived) return survivorTakeoverAfterMs + slackMs;
  const servers = fencing?.servers() ?? [];
  const areMostHealthy = 2 * servers.filter(({ healthy }) => healthy).length > servers.length;
  return (areMostHealthy ? takeoverAfterMs : doubtfulTakeoverAfterMs) + slackMs;
}

/**
 * The server whose standby prepares to lead: the one after the holder's, or after the last holder's. Health plays no part,
 * so that the role does not move, and no cache is loaded, in the middle of a failure.
 */
export function successorOf(
  lease: Lease | undefined,
  fencing: Fencing | undefined,
): { readonly url: string; readonly healthy: boolean } | undefined {
  const servers = fencing?.servers().toSorted((left, right) => (left.url < right.url ? -1 : 1)) ?? [];
  const at = servers.findIndex(({ url }) => url === lease?.metadata?.annotations?.[serverAnnotation]);
  return at === -1 || servers.length === 1 ? undefined : servers[(at + 1) % servers.length];
}
