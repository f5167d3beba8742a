// Each seed uses a random part of the kinds of steps, so that the few that it has meet often (swarm testing).
import { seededRng, type Rng } from "@triarch/base";
import { choose, parseChosen, pick } from "./choices.ts";
import {
  databaseChoices,
  layoutChoices,
  machineChoices,
  settingChoices,
  writerChoices,
  type Scenario,
  type Step,
} from "./scenario.ts";
import {
  besideDatabases,
  conflict,
  databaseKinds,
  kindOf,
  laterKinds,
  nodeKinds,
  removalKinds,
  stepKinds,
} from "./steps/kinds.ts";
import type { StepKind } from "./steps/step-kind.ts";

const kindsPerSeed = 10;
const settingsSeedOffset = 1_000_003;
const stepsPerRound = [1, 2, 3, 3, 4];
/** The tests with planted faults search the seeds below this one and those with writers, so new steps stay out of both. */
export const firstOpenSeed = 10_001;
/** From this seed on, a scenario has node failover, writers and mostly the steps that strike their nodes. */
export const firstWriterSeed = 1_000_000_000;
/** From this seed on, node failover may be off, every server runs pods, and most steps remove the objects of running pods. */
export const firstRemovalSeed = 2_000_000_000;
/** From this seed on, a scenario has databases, every server runs pods, and most steps move or promote their volumes. */
export const firstDatabaseSeed = 3_000_000_000;
const databasesPerSeed = 3;
const otherKindsPerDatabaseSeed = 12;
const writersPerSeed = 6;
const otherKindsPerWriterSeed = 3;

/** With more rounds, a seed's scenario has the same beginning. */
export function generateScenario(seed: number, roundCount: number): Scenario {
  if (seed >= firstDatabaseSeed) return generateWithDatabases(seed, roundCount);
  const rng = seededRng(seed);
  const hasWriters = seed >= firstWriterSeed;
  const hasRemovals = seed >= firstRemovalSeed;
  const topology = {
    ...choose(rng, layoutChoices),
    ...choose(seededRng(seed + settingsSeedOffset), settingChoices),
    ...parseChosen([], machineChoices),
    ...(hasWriters && ({ version: "current" } as const)),
    ...(hasRemovals ? { workers: true } : hasWriters && { failover: true }),
  };
  const writers = Array.from({ length: hasWriters ? writersPerSeed : 0 }, () => choose(rng, writerChoices));
  const isOpen = seed >= firstOpenSeed && !hasWriters;
  const weighted = [...weightedNames(stepKinds), ...(isOpen ? weightedNames(laterKinds) : [])];
  const some = (length: number): string[] => Array.from({ length }, () => pick(rng, weighted));
  const ofWriters = weightedNames(hasRemovals ? removalKinds : nodeKinds);
  const enabled = hasWriters ? [...ofWriters, ...some(hasRemovals ? 1 : otherKindsPerWriterSeed)] : some(kindsPerSeed);
  const rounds = Array.from({ length: roundCount }, (_, index) =>
    generateRound(rng, enabled, index === 0 && topology.version === "released"),
  );
  return { topology, writers, databases: [], rounds };
}

/** The simulation has no restic, so the backups have no place for volumes. No standby replaces a server that holds one. */
function generateWithDatabases(seed: number, roundCount: number): Scenario {
  const rng = seededRng(seed);
  const topology = {
    ...parseChosen(["workers=true"], layoutChoices),
    ...choose(seededRng(seed + settingsSeedOffset), settingChoices),
    ...parseChosen([], machineChoices),
  };
  const databases = Array.from({ length: databasesPerSeed }, () => choose(rng, databaseChoices));
  const others = Array.from({ length: otherKindsPerDatabaseSeed }, () => pick(rng, besideDatabases));
  const enabled = [...weightedNames(databaseKinds), ...others];
  const rounds = Array.from({ length: roundCount }, () => generateRound(rng, enabled, false));
  return { topology, writers: [], databases, rounds };
}

/** @param isReleased the cluster runs the last release, which has known faults, so nothing is asked of it but the upgrade */
function generateRound(rng: Rng, enabled: readonly string[], isReleased: boolean): Step[] {
  const kinds = isReleased ? ["upgrade"] : [];
  for (let attempts = pick(rng, stepsPerRound); attempts > 0; attempts--) {
    const kind = pick(rng, enabled);
    if (isReleased && !kindOf(kind).isAccident) continue;
    if (!kinds.some((other) => conflict(kind, other))) kinds.push(kind);
  }
  const steps = kinds.map((kind) => ({ kind, parameters: choose(rng, kindOf(kind).choices) }));
  const alone = steps.find(({ kind, parameters }) => kindOf(kind).isAlone(parameters));
  return alone === undefined ? steps : [alone];
}

function weightedNames(kinds: ReadonlyMap<string, StepKind>): string[] {
  return [...kinds].flatMap(([name, { weight }]) => Array<string>(weight).fill(name));
}
