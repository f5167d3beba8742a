// Keeps one member's disk problem from affecting the cluster. No alarm is raised for it:
// - a leader with a full or slow disk transfers leadership to a voter whose disk is healthy;
// - writes without a reserve are rejected only if the voters with free space do not form a quorum (a single member, or a shared disk).
import type { Clock } from "@triarch/base";
import type { Logger } from "@triarch/telemetry";
import { memberIdText } from "../members/member-ids.ts";
import type { Consensus } from "./consensus.ts";
import { diskFullPrefix, diskSlowPrefix, type DiskHealth, type DiskSpace } from "./disk-health.ts";
import type { PeerCalls } from "./peer-calls.ts";

const peerTimeoutMs = 500;
/** Bounds how often a leader with an unhealthy disk interrupts writes with a transfer. */
const transferIntervalMs = 10_000;

interface DiskMonitorOptions {
  readonly disk: DiskHealth;
  readonly consensus: Consensus;
  readonly peerCalls: PeerCalls;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface PeerDisk {
  readonly id: bigint;
  readonly appliedIndex: number;
  readonly isFull: boolean;
  readonly isSlow: boolean;
}

export class DiskMonitor {
  readonly #options: DiskMonitorOptions;
  #rejectsWrites = false;
  #wasUnhealthy = false;
  #transferredAtMs = -Infinity;

  constructor(options: DiskMonitorOptions) {
    this.#options = options;
  }

  /** True if writes that take space would use up a quorum's headroom. */
  get rejectsWrites(): boolean {
    return this.#rejectsWrites;
  }

  /** Called after each measurement. Peers are queried only while this member's disk has a problem. */
  async check(space: DiskSpace): Promise<void> {
    const { disk, consensus, logger } = this.#options;
    disk.recordSpace(space);
    const unhealthy = disk.isFull || disk.isSlow;
    if (unhealthy && !this.#wasUnhealthy) logger.error({ problems: disk.problems }, "disk problem detected");
    if (!unhealthy && this.#wasUnhealthy) logger.info({}, "disk recovered");
    this.#wasUnhealthy = unhealthy;
    if (!disk.isFull) this.#rejectsWrites = false;
    if (!unhealthy) return;
    const { id, confState } = consensus.status();
    const others = confState.voters.filter((voter) => voter !== id);
    const peers = (await Promise.all(others.map((voter) => this.#query(voter)))).flat();
    // A peer that does not respond is not assumed to be full.
    const withSpace = others.length - peers.filter((peer) => peer.isFull).length;
    this.#rejectsWrites = disk.isFull && withSpace * 2 <= confState.voters.length;
    if (consensus.isLeader) await this.#transferLeadership(peers);
  }

  /** @returns nothing for a peer that is unreachable or too old to serve the call */
  async #query(id: bigint): Promise<PeerDisk[]> {
    const { peerCalls, consensus } = this.#options;
    try {
      const status = await peerCalls.call({ consensus, to: id, name: "status", body: {}, timeoutMs: peerTimeoutMs });
      const reports = (prefix: string): boolean => status.errors.some((error) => error.startsWith(prefix));
      return [
        { id, appliedIndex: status.raftAppliedIndex, isFull: reports(diskFullPrefix), isSlow: reports(diskSlowPrefix) },
      ];
    } catch {
      return [];
    }
  }

  async #transferLeadership(peers: readonly PeerDisk[]): Promise<void> {
    const { consensus, clock, logger } = this.#options;
    const [best] = peers.filter((peer) => !peer.isFull && !peer.isSlow).sort((a, b) => b.appliedIndex - a.appliedIndex);
    if (best === undefined || clock.monotonicMs() - this.#transferredAtMs < transferIntervalMs) return;
    this.#transferredAtMs = clock.monotonicMs();
    const target = memberIdText(best.id);
    logger.warn({ target }, "transferring leadership because of a disk problem");
    await consensus.transferLeadership(best.id).catch((error: unknown) => {
      logger.warn({ target, error: String(error) }, "leadership transfer failed");
    });
  }
}
