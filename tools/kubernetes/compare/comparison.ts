// Compares two running servers in every area, and separates the known differences from the work that remains.
import { type Both, onBoth, type Send } from "./client.ts";
import { addToGroups, type Difference, type Group } from "./difference.ts";
import { runDifferential, type Statistics } from "./differential/run.ts";
import { shapesOf } from "./generate/shapes.ts";
import { explanationOf, readKnownDifferences } from "./known.ts";
import { compareBootstrap } from "./surface/bootstrap.ts";
import { compareColumns } from "./surface/columns.ts";
import { compareResources, readResources, sharedResources } from "./surface/discovery.ts";
import { compareFields, readDefinitions } from "./surface/openapi.ts";

export interface ComparisonOptions {
  readonly objects: number;
  readonly seed: number;
  /** The kinds to generate objects of. If there are any, nothing else is compared. */
  readonly only: readonly string[];
  readonly onProgress: (text: string) => void;
}

export interface Comparison {
  readonly statistics: Statistics;
  readonly unexplained: readonly Group[];
  /** The number of occurrences of each known difference, by its reason. */
  readonly known: ReadonlyMap<string, number>;
}

export async function compareServers(servers: Both<Send>, options: ComparisonOptions): Promise<Comparison> {
  const entries = readKnownDifferences();
  const known = new Map(entries.map(({ reason }) => [reason, 0]));
  const groups = new Map<string, Group>();
  const record = (difference: Difference): Group | undefined => {
    const reason = explanationOf(entries, difference)?.reason;
    if (reason === undefined) return addToGroups(groups, difference);
    known.set(reason, (known.get(reason) ?? 0) + 1);
    return undefined;
  };

  const discovered = await onBoth((side) => readResources(servers[side]));
  const definitions = await onBoth((side) => readDefinitions(servers[side]));
  const resources = sharedResources(discovered);
  const unknown = options.only.find((name) => !resources.some(({ kind }) => kind === name));
  if (unknown !== undefined) throw new Error(`--only ${unknown}: name a kind that both servers have, such as Pod`);
  if (options.only.length === 0) {
    const listed = [...(await compareBootstrap(servers)), ...(await compareColumns(servers, resources))];
    [...compareResources(discovered), ...compareFields(definitions), ...listed].forEach(record);
  }
  const shapes = shapesOf(definitions.kubernetes);
  const statistics = await runDifferential({ ...options, servers, resources, shapes, record });
  return { statistics, unexplained: [...groups.values()], known };
}
