// The words of a notification, which are the same for every kind of receiver. Pure.
import { durationText, printable } from "@triarch/reporting";
import type { StatusProblem } from "../cluster/problem.ts";
import type { Failure, Notice } from "./journal.ts";

export interface Origin {
  /** The cluster's id. */
  readonly cluster: string;
  /** The server that has checked it. */
  readonly server: string;
}

interface PresentProblem {
  readonly code?: StatusProblem["code"];
  readonly message: string;
  readonly remedy?: string;
  readonly runbook?: string;
}

interface PresentFailure {
  readonly sinceMs: number;
  readonly problems: readonly PresentProblem[];
}

/** ntfy turns more than 4,096 bytes into an attachment. */
const textBytesMax = 3_500;
const lineLengthMax = 700;
const headlineLengthMax = 100;

export function firingNotice(origin: Origin, present: readonly PresentFailure[], atMs: number): Notice {
  const title = titleOf(origin, "", present[0]?.problems[0]?.message) + outageOf(present);
  return { kind: "firing", atMs, title, text: textOf(origin, present.flatMap(presentParagraphs)) };
}

export function updateNotice(
  origin: Origin,
  { ended, present }: { readonly ended: readonly Failure[]; readonly present: readonly PresentFailure[] },
  atMs: number,
): Notice {
  const title = titleOf(origin, "still: ", present[0]?.problems[0]?.message) + outageOf(present);
  const paragraphs = [...present.flatMap(presentParagraphs), ...ended.map(endedParagraph)];
  return { kind: "update", atMs, title, text: textOf(origin, paragraphs) };
}

export function resolvedNotice(origin: Origin, failures: readonly Failure[], atMs: number): Notice {
  const title = titleOf(origin, "resolved: ", failures[0]?.summary);
  return { kind: "resolved", atMs, title, text: textOf(origin, failures.map(endedParagraph)) };
}

export function testNotice(origin: Origin, atMs: number): Notice {
  const text = textOf(origin, ["This is a test from `triarch notify test`. The cluster's problems will arrive here."]);
  return { kind: "firing", atMs, title: titleOf(origin, "", `test from ${origin.server}`), text };
}

function titleOf({ cluster }: Origin, prefix: string, message = ""): string {
  return `[triarch ${cluster}] ${prefix}${line(message.split(/[;.] /)[0] ?? "", headlineLengthMax)}`;
}

/** The title names the cause. This adds a workload that it has stopped, which shows how urgent it is. */
function outageOf(present: readonly PresentFailure[]): string {
  const [cause, ...others] = present.flatMap(({ problems }) => problems);
  const outage = cause?.code === "workloadDown" ? undefined : others.find(({ code }) => code === "workloadDown");
  return outage === undefined ? "" : `; ${line(outage.message.split(/[,;] /)[0] ?? "", headlineLengthMax)}`;
}

function presentParagraphs({ sinceMs, problems }: PresentFailure): string[] {
  // The others' remedies only wait for a lost machine, or remove it.
  const { true: ending = [], false: others = [] } = Object.groupBy(
    problems,
    ({ code }) => `${code === "volumePromotable"}` as const,
  );
  return [...ending, ...others].map(({ message, remedy, runbook }) =>
    [
      `Problem: ${line(message)}`,
      `Since: ${timeText(sinceMs)}`,
      ...(remedy === undefined ? [] : [`Remedy: ${line(remedy)}`]),
      ...(runbook === undefined ? [] : [`See: ${runbook}`]),
    ].join("\n"),
  );
}

function endedParagraph({ summary, sinceMs, endedAtMs = sinceMs }: Failure): string {
  return `Over: ${line(summary)}\nFrom ${timeText(sinceMs)} for ${durationText(endedAtMs - sinceMs)}`;
}

function textOf({ cluster, server }: Origin, paragraphs: readonly string[]): string {
  let sizeBytes = 0;
  const shown = paragraphs.filter(
    (paragraph, i) => (sizeBytes += Buffer.byteLength(paragraph) + 2) <= textBytesMax || i === 0,
  );
  const more = paragraphs.length - shown.length;
  const rest = more === 0 ? [] : [`And ${more} more; run \`triarch status\`.`];
  return [...shown, ...rest, `Cluster ${cluster}, as seen from ${server}`].join("\n\n");
}

/** Messages quote names and errors that tenants and nodes choose. */
function line(text: string, lengthMax = lineLengthMax): string {
  const escaped = printable(text);
  return escaped.length <= lengthMax ? escaped : `${escaped.slice(0, lengthMax - 3).toWellFormed()}...`;
}

function timeText(atMs: number): string {
  return `${new Date(atMs).toISOString().slice(0, 19).replace("T", " ")} UTC`;
}
