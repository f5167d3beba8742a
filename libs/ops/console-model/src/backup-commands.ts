// Points in the backups, as the user types them, and the commands that read them.
import type { CommandContext } from "./actions.ts";
import { commandLine } from "./command-line.ts";

export interface PointOptions {
  readonly toTime?: string;
  readonly toRevision?: number;
  readonly latest?: true;
}

/** @param point a revision, `latest`, or a time in any form that --to-time accepts */
export function pointOptionsOf(point: string): PointOptions {
  const text = point.trim();
  if (text === "latest") return { latest: true };
  return /^\d+$/.test(text) ? { toRevision: Number(text) } : { toTime: text };
}

function pointFlags(point: string, side: "to" | "from" = "to"): readonly string[] {
  const { toTime, toRevision } = pointOptionsOf(point);
  if (toRevision !== undefined) return [`--${side}-revision`, String(toRevision)];
  return toTime === undefined ? ["--latest"] : [`--${side}-time`, toTime];
}

function snapshotCommand(context: CommandContext, verb: string, ...words: readonly (readonly string[])[]): string {
  return commandLine(
    "triarch",
    "snapshot",
    verb,
    context.backups?.location ?? "BACKUPS",
    ...words,
    context.sourceFlags,
  );
}

const namespaceFlag = (namespace: string): readonly string[] => (namespace === "" ? [] : ["--namespace", namespace]);

export function restoreCommand(context: CommandContext, point: string, namespace: string): string {
  return snapshotCommand(context, "restore", namespaceFlag(namespace), pointFlags(point), context.triarchFlags);
}

export function previewCommand(context: CommandContext, point: string, namespace: string): string {
  return `${restoreCommand(context, point, namespace)} --dry-run`;
}

/** @param to `now` is the running cluster */
export function diffCommand(
  context: CommandContext,
  { from, to, namespace }: Readonly<Record<"from" | "to" | "namespace", string>>,
): string {
  const points = to === "now" ? pointFlags(from) : [...pointFlags(from, "from"), ...pointFlags(to)];
  return snapshotCommand(context, "diff", points, namespaceFlag(namespace), context.triarchFlags);
}

export function historyCommand(
  context: CommandContext,
  { resource, name, namespace }: Readonly<Record<"resource" | "name" | "namespace", string>>,
): string {
  return snapshotCommand(context, "history", [resource, name], namespaceFlag(namespace));
}
