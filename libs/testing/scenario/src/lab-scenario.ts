// What a scenario can have only in the lab.
import { seededRng } from "@triarch/base";
import { choose, formatChosen, parseChosen, pick } from "./choices.ts";
import { machineChoices, type Scenario } from "./scenario.ts";
import { conflict, kindOf, labKinds } from "./steps/kinds.ts";

const seedOffset = 2_000_003;

/** Chooses the machines, and adds a step of the operating system to each round that admits it. */
export function variedForLab({ topology, writers, databases, rounds }: Scenario, seed: number): Scenario {
  const rng = seededRng(seed + seedOffset);
  return {
    topology: { ...topology, ...choose(rng, machineChoices) },
    writers,
    databases,
    rounds: rounds.map((steps, index) => {
      const kind = pick(rng, [...labKinds.keys()]);
      // The last release moves a host that loses its address.
      const isReleased = index === 0 && topology.version === "released";
      if (isReleased || steps.some((other) => conflict(kind, other.kind))) return steps;
      return [...steps, { kind, parameters: choose(rng, kindOf(kind).choices) }];
    }),
  };
}

/** The words of its file that the simulation cannot carry out. */
export function partsNeedingLab({ topology: { network, firewall, runtime }, rounds, script }: Scenario): string[] {
  if (script !== undefined) return ["script"];
  const simulated = formatChosen(parseChosen([], machineChoices));
  const choices = formatChosen({ network, firewall, runtime }).filter((word) => !simulated.includes(word));
  const kinds = rounds.flat().map(({ kind }) => kind);
  return [...choices, ...kinds.filter((kind) => labKinds.has(kind))];
}
