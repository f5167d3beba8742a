// Chooses the node of a group's standby: one where its pods could run, in another zone if there is one.
import {
  addTo,
  amounts,
  copyReportOf,
  holdingOf,
  isReady,
  keepsStandbys,
  localPathNode,
  parseTime,
  podRequests,
  storageClassOf,
  unusableFolderOn,
  type Node,
  type Obstacle,
  type Pod,
} from "@triarch/apimachinery";
import { isPinnedByName, matchesNodeSelector } from "@triarch/scheduling";
import { isBeingDeleted } from "../objects.ts";
import { hasEnded } from "../pod-garbage.ts";
import { accepts, allowsTopology, antiAffinityOf, byName, repels, takesVolumes } from "../volume-fit.ts";
import { nameOf } from "../workload.ts";
import { podKeyOf, volumesOf, type Group, type HoldingFacts } from "./holding-facts.ts";

export interface Choice {
  readonly standby: string | undefined;
  /** There may be one although it has a standby. */
  readonly obstacle?: Obstacle | undefined;
}

/** Longer than a reboot. */
const absenceMsMax = 300_000;
/** A node whose disk cannot take the copy is tried for this long, so that two such nodes do not take turns all the time. */
const trialMs = 60_000;
const zoneLabel = "topology.kubernetes.io/zone";
/** These come and go with the node's state. */
const passingTaints = "node.kubernetes.io/";

export class StandbyChoice {
  readonly #facts: HoldingFacts;
  /** By node: the volumes that it holds or stands by for, with the choices so far. */
  readonly #loads = new Map<string, number>();

  constructor(facts: HoldingFacts) {
    this.#facts = facts;
    for (const volume of facts.volumes)
      for (const node of [localPathNode(volume), holdingOf(volume)?.standby]) this.#count(node, 1);
  }

  choose(group: Group): Choice {
    const { nodes, nowMs } = this.#facts;
    const { standby: name = "", chosenAtMs = 0 } = group.volumes.map(holdingOf).find((held) => held?.standby) ?? {};
    const [holder, present] = [nodes.get(group.holder), name === group.holder ? undefined : nodes.get(name)];
    // Nothing can be copied now, and the present copy may be the only one.
    if (holder === undefined || !isReady(holder)) return { standby: present && name };
    const current = present && (group.pods.length === 0 || !this.misfitOf(group, present)) ? present : undefined;
    const isLeaving = holder.spec?.unschedulable === true;
    const isUnfit = group.volumes.some((volume) => copyReportOf(current, volume)?.isUnfit);
    const serves =
      current !== undefined &&
      (isReady(current) || nowMs - sinceMs(current) < absenceMsMax) &&
      !(isUnfit && nowMs - chosenAtMs > trialMs) &&
      !(isLeaving && this.obstacleOn(group, current));
    const isApart = (node: Node): boolean => zoneOf(node) !== zoneOf(holder);
    if (serves && isApart(current)) return { standby: name };
    const others = [...nodes.values()].filter((node) => node !== holder && keepsStandbys(node));
    const candidates = others.filter((node) => node !== current && (!serves || isApart(node)));
    const best = this.#ranked(group, candidates, isApart).find(
      (node) => takesVolumes(node) && !this.misfitOf(group, node) && !(isLeaving && this.obstacleOn(group, node)),
    );
    if (best !== undefined) {
      this.#count(nameOf(best), group.volumes.length);
      return { standby: nameOf(best) };
    }
    if (current !== undefined)
      return { standby: name, obstacle: isLeaving ? this.obstacleOn(group, current) : undefined };
    const [first] = others.toSorted(byName);
    if (first === undefined)
      return { standby: undefined, obstacle: { code: "onlyNode", message: "no other node can keep volumes" } };
    const example = this.obstacleOn(group, first)?.message;
    return { standby: undefined, obstacle: { code: "noNode", message: `no other node can run its pods: ${example}` } };
  }

  /** Why the group's pods could not start there now. */
  obstacleOn(group: Group, node: Node): Obstacle | undefined {
    const message = unavailabilityOf(node) ?? this.misfitOf(group, node);
    if (message !== undefined) return { code: "noNode", message };
    const resource = nameOf(node) === group.holder ? undefined : this.#lackingResource(group, node);
    return resource === undefined
      ? undefined
      : { code: "noRoom", message: `${nameOf(node)} has too little ${resource} left for its pods` };
  }

  /** Why they could not run there, whatever its present state. */
  misfitOf({ volumes, pods }: Group, node: Node): string | undefined {
    const { classOf, templateOf } = this.#facts;
    const name = nameOf(node);
    if (volumes.some((volume) => !allowsTopology(classOf(storageClassOf(volume)), node)))
      return `its class does not allow ${name}`;
    if (volumes.some((volume) => unusableFolderOn(node, volume) !== undefined)) return `${name} cannot use its folder`;
    const taints = (node.spec?.taints ?? []).filter(({ key }) => !key.startsWith(passingTaints));
    const steady = { ...node, spec: { ...node.spec, taints } };
    // A pod that does not exist yet is taken to tolerate nothing.
    if (pods.length === 0) return accepts({}, steady) ? undefined : `${name} has a taint`;
    const labelled = { name, labels: node.metadata?.labels ?? {} };
    const own = new Set(volumes.map(nameOf));
    for (const pod of pods) {
      if (pod.spec?.nodeName && pod.spec.nodeName !== name && isPinnedByName(pod, templateOf(pod)))
        return `${podKeyOf(pod)} names its node`;
      if (!accepts(pod, steady)) return `${podKeyOf(pod)} does not select or tolerate ${name}`;
      const isOutOfReach = volumesOf(this.#facts, pod).some(
        (other) => !own.has(nameOf(other)) && !matchesNodeSelector(other.spec?.nodeAffinity?.required, labelled),
      );
      if (isOutOfReach) return `another volume of ${podKeyOf(pod)} is not available on ${name}`;
      if (this.#isRepelled(pod, node, pods)) return `the anti-affinity of ${podKeyOf(pod)} excludes ${name}`;
    }
    return undefined;
  }

  #isRepelled(pod: Pod, node: Node, own: readonly Pod[]): boolean {
    const keys = antiAffinityOf(pod).map(({ topologyKey }) => topologyKey);
    if (keys.length === 0) return false;
    const isNear = ({ metadata }: Node): boolean =>
      keys.some((key) => metadata?.labels?.[key] === node.metadata?.labels?.[key]);
    const repelsOn = (near: Node): boolean =>
      this.#running(near).some((other) => !own.includes(other) && repels(pod, node, other, near));
    return this.#facts.nodes.values().filter(isNear).some(repelsOn);
  }

  #lackingResource({ pods }: Group, node: Node): string | undefined {
    // An evicted pod and its successor exist together for a moment.
    const staying = pods.filter((pod) => !isBeingDeleted(pod));
    const moving = staying.length > 0 ? staying : pods;
    const requested = (all: readonly Pod[]): ReadonlyMap<string, number> => {
      const sum = new Map([["pods", all.length]]);
      for (const pod of all) addTo(sum, podRequests(pod));
      return sum;
    };
    const [used, allocatable] = [requested(this.#running(node)), amounts(node.status?.allocatable)];
    return [...requested(moving)].find(
      ([name, amount]) => amount > 0 && amount + (used.get(name) ?? 0) > (allocatable.get(name) ?? 0),
    )?.[0];
  }

  #running(node: Node): readonly Pod[] {
    return this.#facts.podsOn(nameOf(node)).filter((pod) => !hasEnded(pod));
  }

  #ranked({ volumes }: Group, nodes: readonly Node[], isApart: (node: Node) => boolean): readonly Node[] {
    const hasCopy = (node: Node): boolean => volumes.some((volume) => copyReportOf(node, volume)?.copy !== undefined);
    const loadOf = (node: Node): number => this.#loads.get(nameOf(node)) ?? 0;
    return nodes.toSorted(
      (left, right) =>
        Number(isApart(right)) - Number(isApart(left)) ||
        Number(hasCopy(right)) - Number(hasCopy(left)) ||
        loadOf(left) - loadOf(right) ||
        byName(left, right),
    );
  }

  #count(node: string | undefined, added: number): void {
    if (node !== undefined) this.#loads.set(node, (this.#loads.get(node) ?? 0) + added);
  }
}

function unavailabilityOf(node: Node): string | undefined {
  if (!isReady(node)) return `${nameOf(node)} is not ready`;
  if (!keepsStandbys(node)) return `the kubelet of ${nameOf(node)} is hollow, or of an earlier release`;
  return takesVolumes(node) ? undefined : `${nameOf(node)} is cordoned`;
}

function zoneOf({ metadata }: Node): string | undefined {
  return metadata?.labels?.[zoneLabel];
}

function sinceMs({ status }: Node): number {
  return parseTime(status?.conditions?.find(({ type }) => type === "Ready")?.lastTransitionTime ?? "") ?? -Infinity;
}
