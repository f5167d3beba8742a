// Gives a standby a vote: in place of a dead voter, to make the number of voters odd, or to spread them over zones.
// Only a leader with a quorum runs it, and the store exchanges two members in one step, through a joint configuration.
//
// Invariants, which test/lifecycle.test.ts of @triarch/host checks:
//  H1. No change lowers the number of failures that the cluster tolerates.
//  H2. A voter is replaced as dead only after it has been down for the whole time, and never while it is excused.
//  H3. A live voter gives up its vote only after it has recorded that it returns as a standby.
import type { OperationProgress } from "../model/operations.ts";
import { votersOf, type ServerFacts } from "./hosts.ts";
import { betterSpread, leastCrowded } from "./zones.ts";

export interface NamedMember {
  readonly id: string;
  readonly name: string;
}

export interface HealingProgress extends OperationProgress {
  /**
   * Recorded here, because the store cannot distinguish a standby that is off from a learner that abandoned its join.
   */
  readonly standbys: readonly NamedMember[];
  /** Written before the voter is removed, so that any later leader cleans up after it. */
  readonly replacing?: NamedMember | undefined;
  /** The live voter that is to become a standby. */
  readonly demoting?: NamedMember | undefined;
}

export interface HealingView {
  readonly progress: HealingProgress | undefined;
  readonly servers: readonly ServerFacts[];
  readonly leader: string;
  /** The ids of the voters whose members do not follow the leader. */
  readonly down: readonly string[];
  /** The names of the hosts that are in maintenance, or that another operation may restart. */
  readonly excused: readonly string[];
  readonly mayTakeTurn: boolean;
  /** 0 turns every change off. */
  readonly replaceAfterMs: number;
}

export type HealingAction =
  | { readonly kind: "replace" | "exchange"; readonly voter: NamedMember; readonly standby: NamedMember }
  | { readonly kind: "promote"; readonly standby: NamedMember };

export interface HealingPlan {
  /** A replaced server whose Node and host record are removed, before `progress` is written. */
  readonly cleanUp?: string | undefined;
  readonly progress: HealingProgress | undefined;
  /** Follows the write of `progress`. */
  readonly action?: HealingAction | undefined;
}

const unbalanced = "unbalanced";

/** The conditions whose ages `planHealing` needs. */
export function healingConditions(view: HealingView): readonly string[] {
  return [...deadVoters(view).map(({ id }) => id), ...(rebalancing(view) === undefined ? [] : [unbalanced])];
}

export function planHealing(view: HealingView, agesMs: ReadonlyMap<string, number>): HealingPlan {
  const { servers, replaceAfterMs } = view;
  const standbys = standbysOf(view);
  const progress = standbys.length === 0 ? undefined : { standbys };
  const { replacing, demoting } = view.progress ?? {};
  if (replacing !== undefined && !servers.some(({ id }) => id === replacing.id))
    return { progress, cleanUp: servers.some(({ name }) => name === replacing.name) ? undefined : replacing.name };
  const isDue = (condition: string): boolean => replaceAfterMs > 0 && (agesMs.get(condition) ?? 0) >= replaceAfterMs;

  const dead = deadVoters(view).find(({ id }) => isDue(id)); // H2
  const alive = votersOf(servers).filter(({ id }) => !view.down.includes(id));
  const standby = leastCrowded(fitStandbys(view), alive); // H1
  if (dead !== undefined && standby !== undefined) {
    const action = { kind: "replace", voter: named(dead), standby: named(standby) } as const;
    return { progress: { standbys, replacing: action.voter }, action };
  }

  const action = isDue(unbalanced) ? rebalancing(view) : undefined;
  if (action?.kind !== "exchange") return { progress, action };
  const { voter } = action;
  const hasAccepted =
    demoting?.id === voter.id && servers.some(({ id, acceptsDemotion }) => id === voter.id && acceptsDemotion);
  return { progress: { standbys, demoting: voter, turn: voter.name }, action: hasAccepted ? action : undefined }; // H3
}

function deadVoters({ servers, down, excused }: HealingView): readonly ServerFacts[] {
  return votersOf(servers).filter(({ id, name }) => down.includes(id) && !excused.includes(name));
}

/** A learner that does not respond stays what it was. */
function standbysOf({ servers, progress }: HealingView): readonly NamedMember[] {
  const wasStandby = (id: string): boolean => progress?.standbys.some((standby) => standby.id === id) === true;
  return servers
    .filter(({ role, id, name, isStandby }) => role === "learner" && name !== "" && (isStandby ?? wasStandby(id)))
    .map(named);
}

function fitStandbys({ servers, excused }: HealingView): readonly ServerFacts[] {
  return servers.filter(
    ({ role, name, isStandby, isReady }) => role === "learner" && isStandby && isReady && !excused.includes(name),
  );
}

/** H1: only while every voter is ready, and no server is joining. */
function rebalancing(view: HealingView): HealingAction | undefined {
  const voters = votersOf(view.servers);
  const isSettled = voters.length + standbysOf(view).length === view.servers.length;
  if (!view.mayTakeTurn || !isSettled || !voters.every(({ isReady }) => isReady)) return undefined;
  const standbys = fitStandbys(view);
  if (voters.length % 2 === 0) {
    const standby = leastCrowded(standbys, voters);
    return standby && { kind: "promote", standby: named(standby) };
  }
  const pair = betterSpread(voters, standbys, view.leader);
  return pair && { kind: "exchange", voter: named(pair.voter), standby: named(pair.standby) };
}

function named({ id, name }: NamedMember): NamedMember {
  return { id, name };
}
