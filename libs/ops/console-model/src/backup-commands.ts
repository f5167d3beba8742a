// The commands that read the backups.
import type { CommandContext } from "./actions.ts";
import { commandLine } from "./command-line.ts";
import type { FixedPoint } from "./points.ts";

function pointFlags(point: FixedPoint, side: "to" | "from" = "to"): readonly string[] {
  return point.kind === "revision" ? [`--${side}-revision`, String(point.revision)] : [`--${side}-time`, point.instant];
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

export function restoreCommand(context: CommandContext, point: FixedPoint, namespace: string): string {
  return snapshotCommand(context, "restore", namespaceFlag(namespace), pointFlags(point), context.triarchFlags);
}

export function previewCommand(context: CommandContext, point: FixedPoint, namespace: string): string {
  return `${restoreCommand(context, point, namespace)} --dry-run`;
}

/** @param to `now` is the running cluster */
export function diffCommand(
  context: CommandContext,
  { from, to, namespace }: { readonly from: FixedPoint; readonly to: FixedPoint | "now"; readonly namespace: string },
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
