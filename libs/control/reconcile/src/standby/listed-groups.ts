// The local-path volumes that move together, for callers that have lists of objects and no informers.
import { claimNameOf, localPathNode, type PersistentVolume, type Pod } from "@triarch/apimachinery";
import { claimNamesOf } from "../storage-protection.ts";
import { claimKeyOf } from "../volume-fit.ts";
import { nameOf } from "../workload.ts";
import { groupsOf, type Group, type HoldingFacts } from "./holding-facts.ts";

export interface VolumeUsers {
  readonly volumes: readonly PersistentVolume[];
  /** At least those of the namespaces whose groups matter. */
  readonly pods: readonly Pod[];
}

/** A generic ephemeral volume ends with its pod, so it is in no group unless it is the `requested` one. */
export function volumeGroups({ volumes, pods }: VolumeUsers, requested?: string): readonly Group[] {
  const bound = volumes.filter(({ status }) => status?.phase === "Bound");
  const byClaim = new Map(bound.map((volume) => [claimKeyOf(volume), volume]));
  const uses = pods.flatMap((pod) => claimNamesOf(pod).map((name) => ({ pod, claim: claimKeyIn(pod, name) })));
  const users = Map.groupBy(uses, ({ claim }) => claim);
  const ephemeral = new Set(pods.flatMap(ephemeralClaimsOf));
  const lasting = bound.filter(
    (volume) =>
      localPathNode(volume) !== undefined && (!ephemeral.has(claimKeyOf(volume)) || nameOf(volume) === requested),
  );
  const facts: HoldingFacts = {
    ...withoutCluster,
    volumes: lasting,
    volumeOf: (claim) => byClaim.get(claim),
    podsUsing: (claim) => (users.get(claim) ?? []).map(({ pod }) => pod),
  };
  return groupsOf(facts, lasting);
}

/** Groups depend on none of these. */
const withoutCluster: Omit<HoldingFacts, "volumes" | "volumeOf" | "podsUsing"> = {
  nodes: new Map(),
  classOf: () => undefined,
  claimOf: () => undefined,
  podsOn: () => [],
  templateOf: () => undefined,
  mayRunOn: () => true,
  lagMs: undefined,
  nowMs: 0,
  newId: () => "",
};

function ephemeralClaimsOf(pod: Pod): readonly string[] {
  const own = (pod.spec?.volumes ?? []).filter(({ ephemeral }) => ephemeral !== undefined);
  return own.map((volume) => claimKeyIn(pod, claimNameOf(pod, volume) ?? ""));
}

function claimKeyIn({ metadata }: Pod, name: string): string {
  return `${metadata?.namespace}/${name}`;
}
