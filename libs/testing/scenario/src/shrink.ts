// Reduces a failing scenario to a few steps. Pure, apart from `fails`.
import type { Choices, Chosen } from "./choices.ts";
import { topologyChoices, writerChoices, type Scenario, type Step } from "./scenario.ts";
import { kindOf } from "./steps/kinds.ts";

/**
 * Takes each simplification with which the scenario still fails, until none is left or the attempts are used up.
 * @param fails whether a candidate fails in the same way
 */
export async function shrink(
  failing: Scenario,
  fails: (candidate: Scenario) => Promise<boolean>,
  attemptsMax: number,
): Promise<Scenario> {
  const tried = new Set<string>();
  const firstFailing = async (scenario: Scenario): Promise<Scenario | undefined> => {
    for (const candidate of simplifications(scenario)) {
      const key = JSON.stringify(candidate);
      if (tried.has(key) || tried.size >= attemptsMax) continue;
      tried.add(key);
      if (await fails(candidate)) return candidate;
    }
    return undefined;
  };
  let smallest = failing;
  for (let next = await firstFailing(smallest); next !== undefined; next = await firstFailing(smallest))
    smallest = next;
  return smallest;
}

/** The boldest first. */
function* simplifications(scenario: Scenario): Generator<Scenario> {
  const { topology, writers, databases, rounds } = scenario;
  if (rounds.length > 2) yield { ...scenario, rounds: rounds.slice(-1) };
  for (const index of rounds.keys()) yield { ...scenario, rounds: rounds.toSpliced(index, 1) };
  const inEachRound = function* (simplify: (steps: readonly Step[]) => readonly Step[][]): Generator<Scenario> {
    for (const [index, steps] of rounds.entries()) {
      for (const simpler of simplify(steps)) yield { ...scenario, rounds: rounds.with(index, simpler) };
    }
  };
  yield* inEachRound((steps) => (steps.length > 1 ? steps.map((_, index) => steps.toSpliced(index, 1)) : []));
  for (const index of writers.keys()) yield { ...scenario, writers: writers.toSpliced(index, 1) };
  // The steps name the databases by their numbers, and need one.
  if (databases.length > 1) yield { ...scenario, databases: databases.slice(0, -1) };
  for (const simpler of withOneDefault(topology, topologyChoices)) yield { ...scenario, topology: simpler };
  for (const [index, writer] of writers.entries()) {
    for (const simpler of withOneDefault(writer, writerChoices))
      yield { ...scenario, writers: writers.with(index, simpler) };
  }
  yield* inEachRound((steps) =>
    steps.flatMap(({ kind, parameters }, index) =>
      withOneDefault(parameters, kindOf(kind).choices).map((simpler) =>
        steps.with(index, { kind, parameters: simpler }),
      ),
    ),
  );
}

function withOneDefault<Table extends Choices>(chosen: Chosen<Table>, table: Table): Chosen<Table>[] {
  const changed = Object.entries(table).filter(([name, [first]]) => chosen[name] !== first);
  return changed.map(([name, [first]]) => ({ ...chosen, [name]: first }));
}
