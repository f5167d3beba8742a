// Promise 16 as rules over what a database has written, and what it has found at each start. They do not use the API.
import type { Period } from "../site/host.ts";
import type { DatabaseRun, DatabaseWrite } from "../world.ts";

/** `volume promote` has said at `atMs` that the standby is of `ofMs`. Both are of the monotonic clock. */
export interface Statement {
  readonly atMs: number;
  readonly ofMs: number;
}

export interface DatabaseRecord {
  /** The oldest first. */
  readonly runs: readonly (DatabaseRun & { readonly host: string })[];
  readonly statements: readonly Statement[];
  /** Undefined unless its claims allow a promotion without the operator. */
  readonly promoteWithinMs: number | undefined;
  /** By host: what the scenario has done to it. */
  readonly troubles: ReadonlyMap<string, readonly Period[]>;
}

/** The acknowledged writes that a promotion has given up. */
export interface Loss {
  readonly host: string;
  readonly count: number;
  /** For each claim that they have changed: its index, and the states in which the host may have left it. */
  readonly laterFiles: readonly { readonly index: number; readonly states: readonly string[] }[];
}

export interface DataVerdict {
  /** Describes the first breach of a rule. */
  readonly finding: string | undefined;
  readonly losses: readonly Loss[];
}

type Entry = DatabaseWrite & { readonly host: string };
type Acknowledged = Entry & { readonly acknowledgedAtMs: number };

/** Each start finds one moment of the present history, with every acknowledged write that no promotion has given up. */
export function checkHistory(record: DatabaseRecord): DataVerdict {
  const losses: Loss[] = [];
  let history: readonly Entry[] = [{ host: "", files: record.runs[0]?.found.map(() => "") ?? [] }];
  for (const { pod, host, fromMs, found, writes } of record.runs) {
    const start = `${pod} started on ${host}`;
    const index = history.findLastIndex(({ files }) => files.every((text, claim) => text === found[claim]));
    if (index < 0)
      return { finding: `${start} with files that are no moment of its history: ${found.join(" | ")}`, losses };
    const later = history.slice(index + 1);
    const lost = later.filter((write): write is Acknowledged => write.acknowledgedAtMs !== undefined);
    const [first, last] = [lost[0], lost.at(-1)];
    if (first !== undefined && last !== undefined) {
      const breach = breachOf(record, { first, last }, fromMs);
      if (breach !== undefined)
        return { finding: `${start} without ${lost.length} writes that ${last.host} acknowledged, ${breach}`, losses };
      const final = later.slice(later.indexOf(last));
      const laterFiles = found
        .map((_, claim) => ({ index: claim, states: final.map(({ files }) => files[claim] ?? "") }))
        .filter(({ index: claim, states }) => states[0] !== found[claim]);
      losses.push({ host: last.host, count: lost.length, laterFiles });
    }
    history = [...history.slice(0, index + 1), ...writes.map((write) => ({ ...write, host }))];
  }
  return { finding: undefined, losses };
}

/** @returns undefined if a promotion before `startMs` was allowed to give up these writes */
function breachOf(
  { statements, promoteWithinMs, troubles }: DatabaseRecord,
  { first, last }: Readonly<Record<"first" | "last", Acknowledged>>,
  startMs: number,
): string | undefined {
  const stated = statements.filter(({ atMs }) => last.acknowledgedAtMs <= atMs && atMs <= startMs);
  if (stated.length > 0) {
    const earlyMs = Math.min(...stated.map(({ ofMs }) => ofMs)) - first.acknowledgedAtMs;
    return earlyMs < 0 ? undefined : `the first ${Math.round(earlyMs)} ms before the time that was stated`;
  }
  const isLost = troubles
    .get(last.host)
    ?.some(({ fromMs, untilMs }) => fromMs <= startMs && last.acknowledgedAtMs <= untilMs);
  if (promoteWithinMs === undefined || isLost !== true) return "although nothing has allowed a promotion";
  const spanMs = last.acknowledgedAtMs - first.acknowledgedAtMs;
  return spanMs <= promoteWithinMs ? undefined : `over ${Math.round(spanMs)} ms, which is more than its claims allow`;
}
