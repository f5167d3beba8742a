// What the servers' notifiers share: who sends, what has been told, and which receiver has it. It is not in the store,
// because it is needed most when there is no quorum. Each server keeps a copy, and copies merge in any order. Pure.
//
// Invariants, which test/notify/journal.test.ts checks:
//  J1. Merging is commutative, associative and idempotent.
//  J2. An incident's notices are only appended, and a receiver's count only rises, so a merge repeats no message.

/** A symptom's subject, or its code if it has none. */
export type FailureKey = string;

export interface Failure {
  readonly key: FailureKey;
  readonly sinceMs: number;
  /** The message of its first problem. */
  readonly summary: string;
  /** The codes of the problems that a notice has named. */
  readonly codes: readonly string[];
  readonly endedAtMs?: number;
}

export interface Notice {
  readonly kind: "firing" | "update" | "resolved";
  readonly atMs: number;
  readonly title: string;
  readonly text: string;
}

/** Failures that began together, and share their messages. */
export interface Incident {
  readonly id: string;
  readonly revision: number;
  /** Of its first problem. Alertmanager identifies an alert by its labels, so these never change. */
  readonly code: string;
  readonly key: FailureKey;
  readonly failures: readonly Failure[];
  readonly notices: readonly Notice[];
  /** By receiver: how many of the notices it has taken. */
  readonly delivered: Readonly<Record<string, number>>;
  /**
   * A server that reached no majority has opened it, and no receiver has it yet. That server may merely be unplugged, so
   * it keeps the incident to itself until it knows.
   */
  readonly isTentative?: true | undefined;
}

export interface Sender {
  readonly name: string;
  readonly term: number;
}

export interface Journal {
  readonly formatVersion: 1;
  readonly sender: Sender;
  /** By id. */
  readonly incidents: readonly Incident[];
}

export const emptyJournal: Journal = { formatVersion: 1, sender: { name: "", term: 0 }, incidents: [] };

/** An incident that is over stays this long, for receivers that are down and for servers that still have it as open. */
export const retentionMs = 7 * 86_400_000;
/** Past this, the oldest one that is over is dropped. */
const endedIncidentsMax = 100;

export function isOpen({ notices }: Incident): boolean {
  return notices.at(-1)?.kind !== "resolved";
}

export function mergeJournals(left: Journal, right: Journal): Journal {
  const incidents = Map.groupBy([...left.incidents, ...right.incidents], ({ id }) => id)
    .values()
    .map((copies) => copies.reduce(mergeIncidents))
    .toArray()
    .sort((a, b) => compare(a.id, b.id));
  const order = left.sender.term - right.sender.term || compare(right.sender.name, left.sender.name);
  return { formatVersion: 1, sender: order < 0 ? right.sender : left.sender, incidents };
}

function mergeIncidents(left: Incident, right: Incident): Incident {
  const content = ({ failures, notices }: Incident): string => JSON.stringify([failures, notices]);
  // Two senders that were cut off from each other may both have continued it.
  const order =
    Number(isOpen(right)) - Number(isOpen(left)) ||
    left.revision - right.revision ||
    compare(content(left), content(right));
  const receivers = Object.keys({ ...left.delivered, ...right.delivered }).sort(compare);
  const counts = receivers.map((id) => [id, Math.max(left.delivered[id] ?? 0, right.delivered[id] ?? 0)] as const);
  return { ...(order < 0 ? right : left), delivered: Object.fromEntries(counts) };
}

export function withIncident(journal: Journal, incident: Incident): Journal {
  const others = journal.incidents.filter(({ id }) => id !== incident.id);
  return { ...journal, incidents: [...others, incident].sort((a, b) => compare(a.id, b.id)) };
}

export function withoutTentative(journal: Journal): Journal {
  return { ...journal, incidents: journal.incidents.filter(({ isTentative }) => isTentative !== true) };
}

export function withTentativeConfirmed(journal: Journal): Journal {
  return { ...journal, incidents: journal.incidents.map((incident) => ({ ...incident, isTentative: undefined })) };
}

export function pruned(journal: Journal, nowMs: number): Journal {
  const endOf = ({ notices }: Incident): number => notices.at(-1)?.atMs ?? 0;
  const ended = journal.incidents
    .filter((incident) => !isOpen(incident) && nowMs - endOf(incident) < retentionMs)
    .sort((a, b) => endOf(b) - endOf(a))
    .slice(0, endedIncidentsMax);
  return {
    ...journal,
    incidents: journal.incidents.filter((incident) => isOpen(incident) || ended.includes(incident)),
  };
}

export interface OwedNotice {
  readonly incident: Incident;
  readonly index: number;
  readonly notice: Notice;
}

/** The oldest notice that a receiver lacks. A new receiver gets what is still open, and what reached nobody. */
export function nextNotice({ incidents }: Journal, receiverId: string): OwedNotice | undefined {
  const owed = incidents.flatMap((incident): OwedNotice[] => {
    const isUntold = Object.values(incident.delivered).every((count) => count === 0);
    const index = incident.delivered[receiverId] ?? (isOpen(incident) || isUntold ? 0 : Infinity);
    const notice = incident.notices[index];
    return notice === undefined ? [] : [{ incident, index, notice }];
  });
  return owed.sort((a, b) => a.notice.atMs - b.notice.atMs)[0];
}

export function withDelivery(journal: Journal, receiverId: string, { incident: { id }, index }: OwedNotice): Journal {
  const incident = journal.incidents.find((known) => known.id === id);
  if (incident === undefined) return journal;
  const delivered = { ...incident.delivered, [receiverId]: Math.max(index + 1, incident.delivered[receiverId] ?? 0) };
  const confirmed = { ...incident, delivered, isTentative: undefined };
  return withIncident(journal, mergeIncidents(confirmed, confirmed));
}

function compare(left: string, right: string): number {
  if (left === right) return 0;
  return left < right ? -1 : 1;
}
