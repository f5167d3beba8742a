// Each seed uses a random part of the kinds of steps, so that the few that it has meet often (swarm testing).
import { seededRng } from "@triarch/base";
import { choose, parseChosen, pick } from "./choices.ts";
import { layoutChoices, machineChoices, settingChoices, writerChoices, type Scenario, type Step } from "./scenario.ts";
import { conflict, kindOf, laterKinds, nodeKinds, removalKinds, stepKinds } from "./steps/kinds.ts";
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
const writersPerSeed = 6;
const otherKindsPerWriterSeed = 3;

/** With more rounds, a seed's scenario has the same beginning. */
export function generateScenario(seed: number, roundCount: number): Scenario {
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
  const rounds = Array.from({ length: roundCount }, (_, index): Step[] => {
    // The last release has known faults, so nothing is asked of it but the upgrade.
    const isReleased = index === 0 && topology.version === "released";
    const kinds = isReleased ? ["upgrade"] : [];
    for (let attempts = pick(rng, stepsPerRound); attempts > 0; attempts--) {
      const kind = pick(rng, enabled);
      if (isReleased && !kindOf(kind).isAccident) continue;
      if (!kinds.some((other) => conflict(kind, other))) kinds.push(kind);
    }
    const steps = kinds.map((kind) => ({ kind, parameters: choose(rng, kindOf(kind).choices) }));
    const alone = steps.find(({ kind, parameters }) => kindOf(kind).isAlone(parameters));
    return alone === undefined ? steps : [alone];
  });
  return { topology, writers, rounds };
}

function weightedNames(kinds: ReadonlyMap<string, StepKind>): string[] {
  return [...kinds].flatMap(([name, { weight }]) => Array<string>(weight).fill(name));
}
