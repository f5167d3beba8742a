// Validates the JSON of a member's history, from its file or from a peer.
import { DecodeError } from "../codec/varint.ts";
import { runsMax, type HistorySummary, type Run, type Sighting } from "./evidence.ts";
import { termSpansMax, type TermSpan } from "./term-spans.ts";

/** @throws DecodeError */
export function parseSummary(value: unknown): HistorySummary {
  const { runs, spans, sighting } = fieldsOf(value);
  return {
    runs: listOf(runs, runsMax).map(parseRun),
    spans: listOf(spans, termSpansMax).map(parseSpan),
    sighting: sighting === undefined ? undefined : parseSighting(sighting),
  };
}

/** @throws DecodeError */
export function parseSighting(value: unknown): Sighting {
  const { number, id, index } = fieldsOf(value);
  return { number: countOf(number), id: idOf(id), index: countOf(index) };
}

export function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return Object(value) as Record<string, unknown>;
}

function parseRun(value: unknown): Run {
  const { number, id, lastIndex } = fieldsOf(value);
  return { number: countOf(number), id: idOf(id), lastIndex: lastIndex === undefined ? undefined : countOf(lastIndex) };
}

function parseSpan(value: unknown): TermSpan {
  const { term, first, last, sample } = fieldsOf(value);
  const span = { term: countOf(term), first: countOf(first), last: countOf(last) };
  if (sample === undefined) return span;
  const { index, checksum } = fieldsOf(sample);
  return { ...span, sample: { index: countOf(index), checksum: countOf(checksum) } };
}

function listOf(value: unknown, lengthMax: number): readonly unknown[] {
  if (!Array.isArray(value) || value.length > lengthMax) throw new DecodeError("a history has an invalid list");
  return value;
}

function countOf(value: unknown): number {
  if (typeof value !== "number" || !Number.isSafeInteger(value) || value < 0)
    throw new DecodeError("a history has an invalid number");
  return value;
}

function idOf(value: unknown): string {
  if (typeof value !== "string" || !/^\w{1,32}$/.test(value)) throw new DecodeError("a history has an invalid id");
  return value;
}
