// Which volumes of the lost machines have a standby that survives, and which of those take over by themselves (ADR 33).
import { holdingOf, placedOn, type PersistentVolume } from "@triarch/apimachinery";
import { mobilityOf } from "@triarch/failover";
import { nameOf, promotionOf, volumeGroups, type Group } from "@triarch/reconcile";
import type { IndexedState } from "./cluster-state.ts";
import type { Loss } from "./loss.ts";
import type { StandbyForecast } from "./report.ts";

export interface Takeover {
  readonly standby: StandbyForecast;
  /** As it is after the promotion. */
  readonly volume: PersistentVolume;
}

/** By the name of the volume. */
export type Takeovers = ReadonlyMap<string, Takeover>;

export class Standbys {
  readonly #cluster: IndexedState;
  readonly #groups: ReadonlyMap<string, readonly Group[]>;

  constructor(cluster: IndexedState) {
    const { volumes, pods } = cluster.state;
    const groups = volumes.some(holdingOf) ? volumeGroups({ volumes, pods }) : [];
    this.#cluster = cluster;
    this.#groups = Map.groupBy(groups, ({ holder }) => holder);
  }

  after(loss: Loss): Takeovers {
    const { nodes: all, nowMs } = this.#cluster.state;
    const groups = [...loss.machines].flatMap((machine) => this.#groups.get(machine) ?? []);
    const takeovers = new Map<string, Takeover>();
    if (groups.length === 0) return takeovers;
    const nodes = new Map([...all.map((node) => [nameOf(node), node] as const), ...loss.nodes]);
    for (const group of groups) {
      const promotion = promotionOf({ nodes, mayRunOn: () => false }, group);
      if (promotion.kind !== "possible") continue;
      const { node, atMs, isOneMoment } = promotion.candidate;
      const holdings = group.volumes.map(holdingOf);
      // A standby that keeps up is at its oldest just before an update.
      const ageMs = Math.max(nowMs - atMs, Math.min(...holdings.map((holding) => holding?.lagMs ?? 0)));
      const withinMs = Math.min(...holdings.map((holding) => holding?.promoteWithinMs ?? 0));
      const isAutomatic = isOneMoment && ageMs + this.#evidenceAfterMs(group, loss) <= withinMs;
      for (const volume of group.volumes)
        takeovers.set(nameOf(volume), {
          standby: { node, ageMs, isAutomatic },
          volume: placedOn(nodes.get(node) ?? {}, volume),
        });
    }
    return takeovers;
  }

  /** Until the controller manager knows that no pod uses the volumes any more. Infinity: only the operator can state it. */
  #evidenceAfterMs({ holder, pods }: Group, loss: Loss): number {
    const { state, volumeOf } = this.#cluster;
    if (!loss.keepsQuorum) return Infinity;
    if (pods.length === 0) return loss.takeoverMs + state.nodeMonitorGraceMs;
    if (state.nodeFailoverMs === undefined || pods.some((pod) => mobilityOf(pod, volumeOf) !== "fenced"))
      return Infinity;
    const proof = loss.proofAfterMs(holder, pods);
    return typeof proof === "string" ? Infinity : proof;
  }
}
