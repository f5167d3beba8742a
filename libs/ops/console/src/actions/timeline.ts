// The timeline of a drill, from the evidence so far. Pure.
import type { Span, Timeline } from "@triarch/console-model";
import { intervalsOf, outageSpans, type Evidence } from "@triarch/drill";

/** @param nowMs the end of whatever still lasts */
export function timelineOf(evidence: Evidence, nowMs: number): Timeline {
  const { cluster, roles = [], faults, activeFaults = [], writes = [] } = evidence;
  const originMs = writes[0]?.startMs;
  if (originMs === undefined) return { untilMs: 0, lanes: [], intervals: [] };
  // The load ends before the drill has cleaned up.
  const endMs = evidence.stored === undefined ? nowMs : (writes.at(-1)?.endMs ?? nowMs);
  const span = (label: string, fromMs: number, untilMs: number): Span => ({
    label,
    fromMs: Math.max(0, fromMs - originMs),
    untilMs: Math.min(untilMs, endMs) - originMs,
  });
  const isVisible = ({ fromMs, untilMs }: Span): boolean => untilMs > fromMs;
  const allFaults = [
    ...faults,
    ...activeFaults.map((fault) => ({ ...fault, healedAtMs: endMs })),
    ...outageSpans(evidence, endMs),
  ];
  const names = new Set([...cluster.members, ...allFaults.map(({ target }) => target)]);
  const lanes = [...names].map((name) => {
    const changes = roles.filter(({ member }) => member === name);
    return {
      name,
      roles: changes.map(({ role, atMs }, i) => span(role, atMs, changes[i + 1]?.atMs ?? endMs)).filter(isVisible),
      faults: allFaults
        .filter(({ target }) => target === name)
        .map(({ kind, atMs, healedAtMs }) => span(kind, atMs, healedAtMs)),
    };
  });
  const intervals = intervalsOf(evidence, originMs).filter(({ atMs }) => atMs >= 0);
  return { untilMs: endMs - originMs, lanes, intervals };
}
