// The guards that are running, as one object that every guard can watch. Only the controller writes it.
import type { ConfigMap } from "@triarch/apimachinery";
import type { GuardRecord } from "./guard-record.ts";

export interface Witness {
  readonly node: string;
  readonly address: string;
  readonly port: number;
  readonly run: string;
  /** The generation that added this run. It is in every later one, until it is removed for good. */
  readonly since: number;
}

export interface Roster {
  /** The uid of its ConfigMap. */
  readonly id: string;
  readonly generation: number;
  /** With those that have no guard, and without those that have been lost. */
  readonly nodeCount: number;
  readonly witnesses: readonly Witness[];
}

type Content = Omit<Roster, "id">;

const key = "roster.json";
const formatVersion = 1;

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
 * A run leaves only when its Lease says that it has ended, because guards take its absence for that.
 * @param addresses of every Node; undefined for one that has none
 * @returns undefined if nothing has changed
 */
export function planRoster(
  current: Content | undefined,
  records: readonly GuardRecord[],
  addresses: ReadonlyMap<string, string | undefined>,
): Content | undefined {
  const generation = (current?.generation ?? 0) + 1;
  const listed = new Map(current?.witnesses.map((witness) => [witness.node, witness]));
  const witnesses = records.flatMap(({ node, run, port, verdict }): Witness[] => {
    const known = listed.get(node)?.run === run ? listed.get(node) : undefined;
    const address = addresses.get(node) ?? known?.address;
    if (run === undefined || verdict !== undefined || address === undefined) return [];
    return [{ node, address, port, run, since: known?.since ?? generation }];
  });
  witnesses.sort((left, right) => (left.node < right.node ? -1 : 1));
  const lost = records.filter(({ node, verdict }) => verdict?.kind === "fenced" && addresses.has(node));
  const nodeCount = addresses.size - lost.length;
  const isSame = current?.nodeCount === nodeCount && JSON.stringify(current.witnesses) === JSON.stringify(witnesses);
  return isSame || (current === undefined && witnesses.length === 0) ? undefined : { generation, nodeCount, witnesses };
}
