// The copy of a cluster from which a forecast is made, and its indexes.
import {
  storageClassOf,
  type CSIDriver,
  type CSINode,
  type CSIStorageCapacity,
  type DeviceClass,
  type DeviceTaintRule,
  type LabelSelector,
  type Namespace,
  type Node,
  type ObjectMeta,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  type PodDisruptionBudget,
  type PodTemplateSpec,
  type ResourceClaimTemplate,
  type ResourceQuota,
  type ResourceSlice,
  type Service,
  type StorageClass,
  type ValidatingWebhook,
} from "@triarch/apimachinery";
import type { Claim } from "@triarch/device-allocation";
import { claimKey, type GuardRecord, type Roster } from "@triarch/failover";
import { controllerOf, hasEnded, nameOf, uidOf } from "@triarch/reconcile";
import { claimKeys, type Listers } from "@triarch/scheduling";

/** A ReplicaSet, StatefulSet, Job or ReplicationController, whose selector has been made a LabelSelector. */
export interface Owner {
  readonly metadata?: ObjectMeta | undefined;
  readonly spec?:
    | {
        readonly replicas?: number;
        readonly podManagementPolicy?: string;
        readonly selector?: LabelSelector;
        readonly template?: PodTemplateSpec;
        readonly podReplacementPolicy?: string;
      }
    | undefined;
}

export interface Server {
  readonly name: string;
  readonly zone: string;
  readonly isVoter: boolean;
  readonly isUp: boolean;
}

export interface DeviceState {
  readonly slices: readonly ResourceSlice[];
  readonly classes: readonly DeviceClass[];
  readonly taintRules: readonly DeviceTaintRule[];
  readonly claims: readonly Claim[];
  readonly templates: readonly ResourceClaimTemplate[];
}

/** The destination to which the files of local-path volumes are saved. */
export interface VolumeDestination {
  readonly location: string;
  readonly nowMs: number;
  /** A key that opens it is known to be kept away from the servers. */
  readonly opensWithoutServers: boolean;
}

export interface ClusterState {
  /** For the age of standbys. */
  readonly nowMs: number;
  /** Absent if volumes are not saved. */
  readonly volumeDestination?: VolumeDestination | undefined;
  readonly servers: readonly Server[];
  /** Between the two servers that are farthest apart. It is 0 or absent on a LAN. */
  readonly distanceMs?: number;
  readonly nodeFailoverMs: number | undefined;
  readonly nodeMonitorGraceMs: number;
  /** A setting whose effect on scheduling or on evictions is not known. */
  readonly opaqueSetting: string | undefined;
  readonly guards: readonly GuardRecord[];
  readonly roster: Roster | undefined;
  readonly nodes: readonly Node[];
  readonly pods: readonly Pod[];
  readonly owners: readonly Owner[];
  readonly namespaces: readonly Namespace[];
  readonly services: readonly Service[];
  readonly budgets: readonly PodDisruptionBudget[];
  readonly quotas: readonly ResourceQuota[];
  readonly claims: readonly PersistentVolumeClaim[];
  readonly volumes: readonly PersistentVolume[];
  readonly storageClasses: readonly StorageClass[];
  readonly csiNodes: readonly CSINode[];
  readonly csiDrivers: readonly CSIDriver[];
  readonly capacities: readonly CSIStorageCapacity[];
  readonly devices: DeviceState;
  /** The service accounts that a binding gives a role, as NAMESPACE/NAME. */
  readonly boundAccounts: readonly string[];
  /** By NAMESPACE/NAME: the text of the ConfigMaps that `configMapsOf` names. */
  readonly configTexts: ReadonlyMap<string, string>;
  /** Mutating and validating ones. */
  readonly webhooks: readonly ValidatingWebhook[];
}

interface Stored {
  readonly metadata?: ObjectMeta | undefined;
}

export class IndexedState {
  readonly state: ClusterState;
  /** Those that occupy a node. */
  readonly pods: readonly Pod[];
  readonly podsOn: (node: string) => readonly Pod[];
  /** Also those that have no node yet. */
  readonly podsIn: (namespace: string) => readonly Pod[];
  readonly listers: Listers;
  readonly #owner: (uid: string) => Owner | undefined;

  constructor(state: ClusterState) {
    this.state = state;
    this.pods = state.pods.filter((pod) => nodeOf(pod) !== "" && !hasEnded(pod));
    this.podsOn = grouped(this.pods, nodeOf);
    this.podsIn = grouped(state.pods, namespaceOf);
    this.#owner = keyed(state.owners, ({ metadata }) => metadata?.uid ?? "");
    const uses = this.pods.flatMap((pod) => claimKeys(pod).map((claim) => ({ claim, pod })));
    const usesOf = grouped(uses, ({ claim }) => claim);
    this.listers = {
      services: grouped(state.services, namespaceOf),
      ownerSelector: (_namespace, { kind, uid }) => (kind === "Job" ? undefined : this.#owner(uid)?.spec?.selector),
      disruptionBudgets: grouped(state.budgets, namespaceOf),
      claim: keyed(state.claims, keyOf),
      claimUsers: (claim) => usesOf(claim).map(({ pod }) => keyOf(pod)),
      volume: keyed(state.volumes, nameOf),
      volumesOfClass: grouped(state.volumes, storageClassOf),
      storageClass: keyed(state.storageClasses, nameOf),
      csiNode: keyed(state.csiNodes, nameOf),
      csiDriver: keyed(state.csiDrivers, nameOf),
      capacitiesOfClass: grouped(state.capacities, ({ storageClassName }) => storageClassName),
    };
  }

  readonly volumeOf = (claim: string): PersistentVolume | undefined =>
    this.listers.volume(this.listers.claim(claim)?.spec?.volumeName ?? "");

  /** Undefined unless it is one of the built-in kinds that replace their pods. */
  ownerOf(pod: Pod): Owner | undefined {
    return this.#owner(controllerOf(pod)?.uid ?? uidOf(pod));
  }
}

export function keyOf({ metadata }: Stored): string {
  return claimKey(metadata ?? {});
}

export function namespaceOf({ metadata }: Stored): string {
  return metadata?.namespace ?? "";
}

export function nodeOf({ spec }: Pod): string {
  return spec?.nodeName ?? "";
}

function keyed<T>(items: readonly T[], key: (item: T) => string): (key: string) => T | undefined {
  const map = new Map(items.map((item) => [key(item), item]));
  return (wanted) => map.get(wanted);
}

function grouped<T>(items: readonly T[], key: (item: T) => string): (key: string) => readonly T[] {
  const map = Map.groupBy(items, key);
  return (wanted) => map.get(wanted) ?? [];
}
