// The guards that are running, as one object that every guard can watch. Only the controller writes it.
import type { ConfigMap } from "@triarch/apimachinery";
import type { Commitment, GuardRecord } from "./guard-record.ts";

export interface Witness {
  readonly node: string;
  readonly address: string;
  readonly port: number;
  readonly run: string;
  /** The generation that added this run. It is in every later one, until its guard stops or gets a verdict. */
  readonly since: number;
  /** The controller clears pods. */
  readonly isGated?: true;
}

/** A run that has left the roster, and may come back to testify on the generations before `until`. */
export interface FormerWitness extends Pick<Witness, "node" | "run" | "since"> {
  readonly until: number;
}

export interface Roster {
  /** The uid of its ConfigMap. */
  readonly id: string;
  readonly generation: number;
  /** With those that have no guard, and without those that have been lost. */
  readonly nodeCount: number;
  readonly witnesses: readonly Witness[];
  readonly former?: readonly FormerWitness[];
}

type Content = Omit<Roster, "id">;

const key = "roster.json";
const formatVersion = 1;
/** A guard may be about to commit to a generation that is this far behind. */
const generationsInFlight = 8;
const formerWitnessesMax = 1_000;
/** The version of the rules for a proof. A commitment that was made under other rules proves nothing. */
const rosterSuffix = "/3";

export function rosterOf(object: ConfigMap | undefined): Roster | undefined {
  try {
    const { formatVersion: version, ...content } = JSON.parse(object?.data?.[key] ?? "") as Content & {
      formatVersion: unknown;
    };
    const isValid = version === formatVersion && Array.isArray(content.witnesses);
    return isValid ? { ...content, id: object?.metadata?.uid ?? "" } : undefined;
  } catch {
    return undefined;
  }
}

export function withRoster(object: ConfigMap, content: Content): ConfigMap {
  return { ...object, data: { [key]: JSON.stringify({ formatVersion, ...content }) } };
}

/**
 * A run leaves only when its Lease says so.
 * @param addresses of every Node; undefined for one that has none
 * @returns undefined if nothing has changed
 */
export function planRoster(
  current: Content | undefined,
  records: readonly GuardRecord[],
  addresses: ReadonlyMap<string, string | undefined>,
  { isGated = false }: { readonly isGated?: boolean } = {},
): Content | undefined {
  const generation = (current?.generation ?? 0) + 1;
  const listed = new Map(current?.witnesses.map((witness) => [witness.node, witness]));
  const witnesses = records.flatMap(({ node, run, port, verdict }): Witness[] => {
    const known = listed.get(node)?.run === run ? listed.get(node) : undefined;
    const address = addresses.get(node) ?? known?.address;
    if (run === undefined || verdict !== undefined || address === undefined) return [];
    return [{ node, address, port, run, since: known?.since ?? generation, ...(isGated && { isGated }) }];
  });
  witnesses.sort((left, right) => (left.node < right.node ? -1 : 1));
  const lost = records.filter(({ node, verdict }) => verdict?.kind === "fenced" && addresses.has(node));
  const nodeCount = addresses.size - lost.length;
  const isSame = current?.nodeCount === nodeCount && JSON.stringify(current.witnesses) === JSON.stringify(witnesses);
  if (isSame || (current === undefined && witnesses.length === 0)) return undefined;
  const next = { generation, nodeCount, witnesses };
  const former = current === undefined ? [] : formerWitnesses(current, next, records);
  return former.length === 0 ? next : { ...next, former };
}

/** How a commitment names its roster. */
export function committedRosterId({ id }: Roster): string {
  return id + rosterSuffix;
}

/** The runs that a commitment counts on, and its own guard's. @returns undefined if it is of another roster */
export function witnessesOf(
  roster: Roster,
  { id, rosterId, generation, excluded = [] }: Commitment,
): readonly Pick<Witness, "node" | "run">[] | undefined {
  if (id === undefined || rosterId !== committedRosterId(roster)) return undefined;
  const former = (roster.former ?? []).filter(({ until }) => generation < until);
  return [...roster.witnesses, ...former].filter(({ node, since }) => since <= generation && !excluded.includes(node));
}

/** Only those that can come back, and that a commitment may need. */
function formerWitnesses(current: Content, next: Content, records: readonly GuardRecord[]): readonly FormerWitness[] {
  const runs = new Map(records.map(({ node, run }) => [node, run]));
  const staying = new Set(next.witnesses.map(({ node }) => node));
  const leaving = current.witnesses
    .filter(({ node }) => !staying.has(node))
    .map(({ node, run, since }) => ({ node, run, since, until: next.generation }));
  const open = records.filter(({ verdict }) => verdict === undefined);
  const generations = [...new Set(open.flatMap(({ commitment }) => commitment?.generation ?? []))];
  const canReturn = ({ node, run }: FormerWitness): boolean => runs.has(node) && (runs.get(node) ?? run) === run;
  const isNeeded = ({ since, until }: FormerWitness): boolean =>
    until > next.generation - generationsInFlight ||
    generations.some((generation) => since <= generation && generation < until);
  return [...(current.former ?? []), ...leaving].filter(canReturn).filter(isNeeded).slice(-formerWitnessesMax);
}
