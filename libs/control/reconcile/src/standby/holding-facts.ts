// What the plans for standbys and handovers read, and what they return.
import {
  claimNameOf,
  holdingOf,
  localPathNode,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  type PodSpec,
  type StorageClass,
} from "@triarch/apimachinery";
import { hasEnded } from "../pod-garbage.ts";
import { byName, claimKeyOf } from "../volume-fit.ts";
import { nameOf, type PlannedEvent } from "../workload.ts";

/** A claim's key is `namespace/name`. */
export interface HoldingFacts {
  readonly volumes: readonly PersistentVolume[];
  readonly nodes: ReadonlyMap<string, Node>;
  readonly classOf: (name: string) => StorageClass | undefined;
  readonly claimOf: (key: string) => PersistentVolumeClaim | undefined;
  readonly volumeOf: (claim: string) => PersistentVolume | undefined;
  readonly podsUsing: (claim: string) => readonly Pod[];
  readonly podsOn: (node: string) => readonly Pod[];
  /** Of the pod's controller. */
  readonly templateOf: (pod: Pod) => PodSpec | undefined;
  /** Whether a holder record of that node's name (ADR 23) has a pod with the claim, or stands for any pod. */
  readonly mayRunOn: (node: string, claim: string) => boolean;
  /** The cluster's setting. */
  readonly lagMs: number | undefined;
  readonly nowMs: number;
  readonly newId: () => string;
}

export interface VolumeWrite {
  /** As it is to be stored. */
  readonly volume: PersistentVolume;
  /** For its claim. */
  readonly event?: PlannedEvent | undefined;
}

/** The volumes of one node that share pods. */
export interface Group {
  readonly holder: string;
  /** Sorted by name, and not empty. */
  readonly volumes: readonly PersistentVolume[];
  /** None has ended. */
  readonly pods: readonly Pod[];
}

export function podsOf(facts: HoldingFacts, volume: PersistentVolume): readonly Pod[] {
  return facts.podsUsing(claimKeyOf(volume)).filter((pod) => !hasEnded(pod));
}

/** Of all kinds, without those that end with the pod. */
export function volumesOf(facts: HoldingFacts, pod: Pod): readonly PersistentVolume[] {
  const lasting = (pod.spec?.volumes ?? []).filter(({ ephemeral }) => ephemeral === undefined);
  return lasting.flatMap((volume) => facts.volumeOf(`${pod.metadata?.namespace}/${claimNameOf(pod, volume)}`) ?? []);
}

/** Volumes that have no pod stay in the group that they had, so that they are still together for the next. */
export function groupsOf(facts: HoldingFacts, volumes: readonly PersistentVolume[]): readonly Group[] {
  const open = new Map(volumes.toSorted(byName).map((volume) => [nameOf(volume), volume]));
  const unused = Map.groupBy(
    open.values().filter((volume) => podsOf(facts, volume).length === 0),
    (volume) => holdingOf(volume)?.group ?? nameOf(volume),
  );
  const groups: Group[] = [];
  for (const first of open.values()) {
    const holder = localPathNode(first) ?? "";
    const [members, pods] = [[first], new Set<Pod>()];
    open.delete(nameOf(first));
    for (const member of members) {
      const own = podsOf(facts, member);
      for (const pod of own) pods.add(pod);
      const former = own.length > 0 ? [] : (unused.get(holdingOf(member)?.group ?? nameOf(member)) ?? []);
      for (const other of [...own.flatMap((pod) => volumesOf(facts, pod)), ...former]) {
        const known = open.get(nameOf(other));
        if (known !== undefined && localPathNode(known) === holder && open.delete(nameOf(other))) members.push(known);
      }
    }
    groups.push({ holder, volumes: members.toSorted(byName), pods: [...pods] });
  }
  return groups;
}

export function podKeyOf({ metadata }: Pod): string {
  return `${metadata?.namespace}/${metadata?.name}`;
}
