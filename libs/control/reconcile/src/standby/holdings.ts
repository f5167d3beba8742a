// Plans the `Holding` of every local-path volume, and the end of the pods that are in its way (ADR 33).
import {
  copyReportOf,
  copyReportsOf,
  fileRestoreOf,
  groupVolumesMax,
  handoverRequestOf,
  holdingOf,
  isReady,
  keepsStandbys,
  localPathNode,
  missingPartOf,
  volumeReportOf,
  withHolding,
  type Holding,
  type Node,
  type Obstacle,
  type PersistentVolume,
  type Pod,
} from "@triarch/apimachinery";
import { isPinnedByName } from "@triarch/scheduling";
import { isBeingDeleted } from "../objects.ts";
import { claimKeyOf } from "../volume-fit.ts";
import { nameOf } from "../workload.ts";
import { startHandover } from "./handover-start.ts";
import { advanceHandover, latestGeneration, withKeepers } from "./handover-steps.ts";
import { formersOf, returnToLaterHolder } from "./forgotten-holders.ts";
import { groupsOf, podsOf, type Group, type HoldingFacts, type VolumeWrite } from "./holding-facts.ts";
import { wholeCopyOn } from "./promotion.ts";
import { StandbyChoice, type Choice } from "./standby-choice.ts";
import { standbySettingsOf } from "./standby-settings.ts";

export interface HoldingPlan {
  /** Within one list, a write that fails ends the others. */
  readonly writes: readonly (readonly VolumeWrite[])[];
  /** `isForced`: its node is not ready, and is known not to run it. */
  readonly deletions: readonly { readonly pod: Pod; readonly isForced: boolean }[];
}

export function planHoldings(facts: HoldingFacts): HoldingPlan {
  const local = facts.volumes.filter((volume) => localPathNode(volume) !== undefined);
  const lasting = new Map(local.filter((volume) => isLasting(facts, volume)).map((volume) => [nameOf(volume), volume]));
  const handovers = new Map(local.flatMap((volume) => holdingOf(volume)?.handover ?? []).map((one) => [one.id, one]));
  const byName = new Map(local.map((volume) => [nameOf(volume), volume]));
  const writes = [...handovers.values()].map((handover) => {
    const members = handover.volumes.flatMap((name) => byName.get(name) ?? []);
    return advanceHandover(facts, handover, members);
  });
  const busy = new Set([...handovers.values()].flatMap(({ volumes }) => volumes));
  const [choice, keepers] = [new StandbyChoice(facts), nodesByCopy(facts)];
  const idle = [...lasting.values()].filter((volume) => !busy.has(nameOf(volume)));
  for (const group of groupsOf(facts, idle)) {
    const upkeep = planUpkeep(facts, choice, group, keepers).filter(({ volume }) => differs(volume, byName));
    // A handover begins from what is stored.
    writes.push(upkeep.length > 0 ? upkeep : (startHandover(facts, choice, group) ?? []));
  }
  return { writes: writes.filter(({ length }) => length > 0), deletions: local.flatMap((one) => inTheWay(facts, one)) };
}

/** A generic ephemeral volume ends with its pod. */
function isLasting({ claimOf }: HoldingFacts, volume: PersistentVolume): boolean {
  const owners = claimOf(claimKeyOf(volume))?.metadata?.ownerReferences ?? [];
  const isEphemeral = owners.some(({ kind, controller }) => kind === "Pod" && controller === true);
  return volume.status?.phase === "Bound" && (!isEphemeral || handoverRequestOf(volume) !== undefined);
}

function nodesByCopy({ nodes }: HoldingFacts): ReadonlyMap<string, readonly Node[]> {
  const pairs = [...nodes.values()].flatMap((node) => [...copyReportsOf(node).keys()].map((name) => ({ name, node })));
  return new Map([...Map.groupBy(pairs, ({ name }) => name)].map(([name, all]) => [name, all.map(({ node }) => node)]));
}

function differs(volume: PersistentVolume, stored: ReadonlyMap<string, PersistentVolume>): boolean {
  return JSON.stringify(holdingOf(volume)) !== JSON.stringify(holdingOf(stored.get(nameOf(volume)) ?? {}));
}

function planUpkeep(
  facts: HoldingFacts,
  choice: StandbyChoice,
  group: Group,
  keepers: ReadonlyMap<string, readonly Node[]>,
): readonly VolumeWrite[] {
  const holder = facts.nodes.get(group.holder);
  const members = group.volumes.map((volume) => {
    const isPlain = volumeReportOf(holder, volume)?.kind === "plain";
    return { volume, isPlain, settings: standbySettingsOf(facts, volume) };
  });
  const copied = members.filter(({ settings, isPlain }) => settings.lagMs !== undefined && !isPlain);
  // A new volume may still turn out to be a plain directory.
  const canChoose = copied.some(
    ({ volume }) => holdingOf(volume)?.standby ?? (keepsStandbys(holder) && volumeReportOf(holder, volume)?.kind),
  );
  const chosen: Choice = !canChoose
    ? { standby: undefined }
    : members.length > groupVolumesMax
      ? { standby: undefined, obstacle: { code: "tied", message: `over ${groupVolumesMax} volumes share its pods` } }
      : choice.choose(group);
  const left = members.find((member) => !copied.includes(member));
  const tie: Obstacle | undefined = left && {
    code: "tied",
    message: `${claimKeyOf(left.volume)} shares its pods, and has no standby`,
  };
  return members.flatMap((member): readonly VolumeWrite[] => {
    const { volume, settings, isPlain } = member;
    const stored = holdingOf(volume);
    // Also without a standby, a restore can put it on another node. Its generation then outdates the former directory.
    if (stored === undefined && !keepsStandbys(holder)) return [];
    const holding: Holding = { generation: 0, ...stored };
    const standby = copied.includes(member) ? chosen.standby : undefined;
    const next = {
      ...holding,
      ...settings,
      group: members.length > 1 ? nameOf(members[0]?.volume ?? {}) : undefined,
      standby,
      chosenAtMs: standby === holding.standby ? holding.chosenAtMs : Math.floor(facts.nowMs),
      obstacle: settings.lagMs === undefined ? undefined : isPlain ? plain : (chosen.obstacle ?? tie),
    };
    return [withCopies(facts, volume, next, keepers.get(nameOf(volume)) ?? [])];
  });
}

const plain: Obstacle = { code: "plain", message: "it is a plain directory, which `triarch volume move` converts" };

/** @param reporting the nodes that report some copy of the volume */
function withCopies(
  facts: HoldingFacts,
  volume: PersistentVolume,
  holding: Holding,
  reporting: readonly Node[],
): VolumeWrite {
  const holder = facts.nodes.get(localPathNode(volume) ?? "");
  const known = withKeepers({ keepers: withKeepers(holding, localPathNode(volume)) }, holding.standby);
  const keepers = known.filter((name) => {
    const node = facts.nodes.get(name);
    const mayHaveOne = node !== undefined && (!isReady(node) || !keepsStandbys(node) || reporting.includes(node));
    return name === holding.standby || name === localPathNode(volume) || mayHaveOne;
  });
  const next = { ...holding, keepers, discards: undefined };
  const formers = formersOf(volume, holder, reporting, keepers);
  const [report, restore] = [volumeReportOf(holder, volume), fileRestoreOf(volume)];
  const returned = returnToLaterHolder(volume, holder, next, formers);
  if (returned !== undefined) return returned;
  if (missingPartOf(volume, holder) !== undefined) return { volume: withHolding(volume, next) };
  // A copy is given up only on the evidence that the holder has the volume.
  if (holder === undefined || !isReady(holder) || report?.lineage === undefined || restore !== undefined)
    return { volume: withHolding(volume, next) };
  const { lineage } = report;
  // Other files have become the volume, so a former holder must not offer its own again, even if it returns much later.
  const isReplaced = holding.lineage !== undefined && holding.lineage !== lineage;
  const floors = [(formers[0]?.generation ?? -1) + 1, holding.generation + Number(isReplaced)];
  const generation = latestGeneration(holding, report.generation, ...floors);
  const own = wholeCopyOn(facts.nodes.get(holding.standby ?? ""), volume);
  const isCovered = holding.lagMs === undefined || (own?.lineage === lineage && own.problem === undefined);
  const isSpare = (node: Node): boolean => {
    const copy = nameOf(node) === holding.standby ? undefined : copyReportOf(node, volume);
    return copy !== undefined && (isCovered || copy.copy === undefined || node === holder);
  };
  const discards = reporting.filter(isSpare).map(nameOf).toSorted();
  const settled = { ...next, lineage, generation, discards: discards.length > 0 ? discards : undefined };
  return { volume: withHolding(volume, settled) };
}

/** The pods that a handover must stop, and those that are bound to a former holder, where they would wait for ever. */
function inTheWay(facts: HoldingFacts, volume: PersistentVolume): HoldingPlan["deletions"] {
  const { generation = 0, handover } = holdingOf(volume) ?? {};
  const isStopping = handover?.phase === "stopping";
  if (generation === 0 && !isStopping) return [];
  return podsOf(facts, volume).flatMap((pod) => {
    const name = pod.spec?.nodeName;
    if (!name || (name === localPathNode(volume) && !isStopping)) return [];
    // Its successor would be in the same place.
    if (!isStopping && isPinnedByName(pod, facts.templateOf(pod))) return [];
    const node = facts.nodes.get(name);
    const isForced = node !== undefined && !isReady(node) && !facts.mayRunOn(name, claimKeyOf(volume));
    const isDue = isForced ? pod.metadata?.deletionGracePeriodSeconds !== 0 : !isBeingDeleted(pod);
    return isDue ? [{ pod, isForced }] : [];
  });
}
