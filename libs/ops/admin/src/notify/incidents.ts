// Decides which messages to send: one when failures begin, one when they are over, and few between. Pure.
import { isOpen, withIncident, type Failure, type FailureKey, type Incident, type Journal } from "./journal.ts";
import { firingNotice, resolvedNotice, updateNotice, type Origin } from "./notice-text.ts";
import { isDue, isUnexplained, openKeys, overForMs, type Now, type Sighting, type Sightings } from "./sightings.ts";

export interface IncidentView extends Origin {
  readonly now: Now;
  readonly sightings: Sightings;
  readonly receiverIds: readonly string[];
  /** This server is in contact with a majority of the servers. */
  readonly hasMajority: boolean;
}

/** The failures of an incident often end a little apart, and then share the message. */
const partialEndMs = 120_000;
/** A failure's later symptoms are told only if it lasts. */
const followUpMs = 900_000;
const updatesMax = 4;
/** After `burst` incidents in an hour, further failures are gathered. A lost quorum is not held back. */
const pace = { burst: 10, windowMs: 3_600_000, gatherMs: 600_000, openMax: 50 };

export function planIncidents(journal: Journal, view: IncidentView): Journal {
  // New failures come first, so that those of a quorum that is just ending still join its incident.
  const opened = withNewFailures(journal, view);
  return opened.incidents
    .filter(isOpen)
    .reduce((planned, incident) => withIncident(planned, continued(incident, opened, view)), opened);
}

function withNewFailures(journal: Journal, view: IncidentView): Journal {
  const { now, sightings } = view;
  const told = openKeys(journal);
  const untold = [...sightings].filter(([key, sighting]) => !told.has(key) && isUnexplained(sighting, now));
  if (!untold.some(([, sighting]) => isDue(sighting, now))) return journal;

  // Whatever fails without a quorum, or just after it, most likely fails for that reason.
  const outage = journal.incidents.find(
    (incident) =>
      isOpen(incident) && incident.failures.some(({ key, endedAtMs }) => key === "quorum" && endedAtMs === undefined),
  );
  if (outage !== undefined) {
    const joined = untold.map(([key, sighting]) => ({ ...failureOf(key, sighting), codes: [] }));
    return withIncident(journal, {
      ...outage,
      revision: outage.revision + 1,
      failures: [...outage.failures, ...joined],
    });
  }
  const batch = untold.toSorted(([left], [right]) => Number(right === "quorum") - Number(left === "quorum"));
  const [key = "", first] = batch[0] ?? [];
  if (key !== "quorum" && isHeldBack(journal, now)) return journal;
  return withIncident(journal, {
    id: `${now.wallMs.toString(36)}-${view.server}`,
    revision: 1,
    code: first?.problems[0]?.code ?? "",
    key,
    failures: batch.map(([failed, sighting]) => failureOf(failed, sighting)),
    notices: [
      firingNotice(
        view,
        batch.map(([, { first: since, problems }]) => ({ sinceMs: since.wallMs, problems })),
        now.wallMs,
      ),
    ],
    delivered: Object.fromEntries(view.receiverIds.toSorted().map((id) => [id, 0])),
    isTentative: view.hasMajority ? undefined : true,
  });
}

function failureOf(key: FailureKey, { first, problems }: Sighting): Failure {
  const summary = problems[0]?.message.slice(0, 200) ?? key;
  return { key, sinceMs: first.wallMs, summary, codes: [...new Set(problems.map(({ code }) => code))] };
}

function isHeldBack({ incidents }: Journal, { wallMs }: Now): boolean {
  const ages = incidents.map(({ notices }) => Math.abs(wallMs - (notices[0]?.atMs ?? 0)));
  const isBurst = ages.filter((ageMs) => ageMs < pace.windowMs).length >= pace.burst;
  return (isBurst && Math.min(...ages) < pace.gatherMs) || incidents.filter(isOpen).length >= pace.openMax;
}

function continued(incident: Incident, journal: Journal, view: IncidentView): Incident {
  const { now, sightings } = view;
  const states = incident.failures.flatMap((failure) => {
    const sighting = failure.endedAtMs === undefined ? sightings.get(failure.key) : undefined;
    return sighting === undefined
      ? []
      : [{ failure, sighting, overMs: overForMs(failure.key, sighting, journal, now) }];
  });
  const over = states.filter(({ overMs }) => overMs >= 0);
  const lasting = states.filter(({ overMs }) => overMs < 0);
  const lastNoticeAgeMs = Math.abs(now.wallMs - (incident.notices.at(-1)?.atMs ?? 0));
  const mayUpdate = incident.notices.length <= updatesMax;
  const hasUntoldProblem = lasting.some(({ failure, sighting }) =>
    sighting.problems.some(({ code }) => !failure.codes.includes(code)),
  );
  const isChanged =
    lasting.length === 0 ||
    over.some(({ overMs }) => overMs >= partialEndMs) ||
    (mayUpdate && hasUntoldProblem && lastNoticeAgeMs >= followUpMs);
  if (!isChanged) return incident;

  const failures = incident.failures.map((failure): Failure => {
    const { sighting, overMs = -1 } = states.find((state) => state.failure === failure) ?? {};
    if (sighting === undefined) return failure;
    if (overMs >= 0) return { ...failure, endedAtMs: sighting.last.wallMs };
    return { ...failure, codes: [...new Set([...failure.codes, ...sighting.problems.map(({ code }) => code)])] };
  });
  const next = { ...incident, revision: incident.revision + 1, failures };
  if (lasting.length === 0)
    return { ...next, notices: [...incident.notices, resolvedNotice(view, failures, now.wallMs)] };
  if (!mayUpdate) return next;
  const ended = over.map(({ failure, sighting }) => ({ ...failure, endedAtMs: sighting.last.wallMs }));
  const present = lasting.map(({ failure: { sinceMs, summary }, sighting: { problems } }) => ({
    sinceMs,
    problems: problems.length > 0 ? problems : [{ message: summary }],
  }));
  return { ...next, notices: [...incident.notices, updateNotice(view, { ended, present }, now.wallMs)] };
}
