/**
 * One validator for each of etcd's watch guarantees. Each takes the responses that one watcher received and, for
 * guarantees about completeness, the store's true history. Each returns one line per violation.
 * Source: etcd's documentation, "API guarantees".
 */

export interface SeenEvent {
  readonly kind: "put" | "delete";
  readonly key: string;
  readonly modRevision: number;
  /** Empty for a delete. */
  readonly value: string;
  /** The previous value, or undefined if the event carried none. */
  readonly previousValue?: string | undefined;
}

export type SeenResponse =
  /** `fragment` means that the last revision continues in the next response. */
  | { readonly kind: "events"; readonly events: readonly SeenEvent[]; readonly fragment: boolean }
  /** The store reports that all events up to this revision have been sent. */
  | { readonly kind: "progress"; readonly revision: number };

/** One watcher from its creation to its end. A watcher that resumes after a broken connection starts a new trace. */
export interface WatchTrace {
  readonly name: string;
  readonly startRevision: number;
  readonly matches: (key: string) => boolean;
  readonly answers: readonly SeenResponse[];
  /** All events up to this revision must have arrived. Defaults to the last event or progress received. */
  readonly completeTo?: number | undefined;
}

/** Events arrive in revision order. */
function checkOrdered({ name, answers }: WatchTrace): readonly string[] {
  const lines: string[] = [];
  let last = 0;
  for (const event of eventsOf(answers)) {
    if (event.modRevision < last) lines.push(`${name}: revision ${event.modRevision} came after ${last}`);
    last = event.modRevision;
  }
  return lines;
}

/** No event arrives twice. */
function checkUnique({ name, answers }: WatchTrace): readonly string[] {
  const seen = new Set<string>();
  return eventsOf(answers).flatMap(({ key, modRevision }) => {
    const id = `${modRevision} ${key}`;
    if (seen.has(id)) return [`${name}: the event of ${key} at revision ${modRevision} came twice`];
    seen.add(id);
    return [];
  });
}

/** The events of one revision arrive in one response, or in responses that are marked as fragments. */
function checkAtomic({ name, answers }: WatchTrace): readonly string[] {
  const lines: string[] = [];
  let last: { readonly revision: number; readonly fragment: boolean } | undefined;
  for (const response of answers) {
    if (response.kind !== "events") continue;
    const first = response.events[0];
    if (first !== undefined && first.modRevision === last?.revision && !last.fragment) {
      lines.push(`${name}: the events of revision ${first.modRevision} came in two responses`);
    }
    const end = response.events.at(-1);
    if (end !== undefined) last = { revision: end.modRevision, fragment: response.fragment };
  }
  return lines;
}

/** No event is missing between the first and the last received, and every received event really happened. */
function checkReliable(trace: WatchTrace, history: readonly SeenEvent[]): readonly string[] {
  const { name, matches, answers, completeTo } = trace;
  const got = eventsOf(answers);
  const first = got[0]?.modRevision ?? Infinity;
  const last = completeTo ?? got.at(-1)?.modRevision ?? 0;
  const gotTexts = new Set(got.map(eventText));
  const trueTexts = new Set(history.map(eventText));
  const from = completeTo === undefined ? first : Math.min(first, completeTo + 1);
  return [
    ...history
      .filter((event) => matches(event.key) && event.modRevision >= from && event.modRevision <= last)
      .filter((event) => !gotTexts.has(eventText(event)))
      .map((event) => `${name}: ${eventText(event)} never came`),
    ...got
      .filter((event) => !trueTexts.has(eventText(event)))
      .map((event) => `${name}: ${eventText(event)} never happened`),
  ];
}

/** A watcher that starts at a revision gets the first event from there on, none before, and skips none. */
function checkResumable(trace: WatchTrace, history: readonly SeenEvent[]): readonly string[] {
  const { name, startRevision, matches, answers, completeTo } = trace;
  const [first] = eventsOf(answers);
  const early = eventsOf(answers).filter((event) => event.modRevision < startRevision);
  const wanted = history.find((event) => matches(event.key) && event.modRevision >= startRevision);
  const reported = Math.max(completeTo ?? 0, first?.modRevision ?? 0, ...progressOf(answers));
  const missed =
    wanted !== undefined && wanted.modRevision <= reported && (first?.modRevision ?? Infinity) > wanted.modRevision;
  return [
    ...early.map((event) => `${name}: revision ${event.modRevision} arrived, but the watch starts at ${startRevision}`),
    ...(missed ? [`${name}: started at ${startRevision}, and ${eventText(wanted)} never came`] : []),
  ];
}

/** A progress response follows all events up to its revision, and no such event arrives after it. */
function checkBookmarkable(trace: WatchTrace, history: readonly SeenEvent[]): readonly string[] {
  const { name, startRevision, matches, answers } = trace;
  const lines: string[] = [];
  const received = new Set<string>();
  let reported = 0;
  for (const response of answers) {
    if (response.kind === "progress") {
      if (response.revision < reported) lines.push(`${name}: progress ${response.revision} came after ${reported}`);
      const due = history.filter(
        ({ key, modRevision }) =>
          matches(key) && modRevision >= startRevision && modRevision > reported && modRevision <= response.revision,
      );
      for (const event of due) {
        if (!received.has(eventText(event)))
          lines.push(`${name}: progress ${response.revision} came before ${eventText(event)}`);
      }
      reported = Math.max(reported, response.revision);
      continue;
    }
    for (const event of response.events) {
      if (event.modRevision <= reported) lines.push(`${name}: ${eventText(event)} came after progress ${reported}`);
      received.add(eventText(event));
    }
  }
  return lines;
}

/** If an event carries a previous value, it is the value that the key really had. */
function checkPreviousValues({ name, answers }: WatchTrace, history: readonly SeenEvent[]): readonly string[] {
  const before = new Map<string, string | undefined>();
  const expected = new Map<string, string | undefined>();
  for (const event of history) {
    expected.set(eventText(event), before.get(event.key));
    before.set(event.key, event.kind === "put" ? event.value : undefined);
  }
  return eventsOf(answers)
    .filter((event) => event.previousValue !== undefined && event.previousValue !== expected.get(eventText(event)))
    .map((event) => `${name}: ${eventText(event)} says that "${event.previousValue}" was there before`);
}

/** All guarantees by name. `history` holds every event, in revision order. */
export const watchGuarantees: Readonly<
  Record<string, (trace: WatchTrace, history: readonly SeenEvent[]) => readonly string[]>
> = {
  ordered: checkOrdered,
  unique: checkUnique,
  atomic: checkAtomic,
  reliable: checkReliable,
  resumable: checkResumable,
  bookmarkable: checkBookmarkable,
  previousValues: checkPreviousValues,
};

function eventsOf(answers: readonly SeenResponse[]): readonly SeenEvent[] {
  return answers.flatMap((response) => (response.kind === "events" ? response.events : []));
}

function progressOf(answers: readonly SeenResponse[]): readonly number[] {
  return answers.flatMap((response) => (response.kind === "progress" ? [response.revision] : []));
}

function eventText({ kind, key, modRevision, value }: SeenEvent): string {
  return `${kind} of ${key}${kind === "put" ? ` = "${value}"` : ""} at revision ${modRevision}`;
}
