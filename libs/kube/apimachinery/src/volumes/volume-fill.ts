// What a node reports about the local-path volumes that have nearly reached their enforced size.
import type { Node, PersistentVolume } from "../generated/types.generated.ts";

/** On a Node: a line `UID RESOURCE PERCENT` for each such volume. */
export const fullVolumesAnnotation = "triarch.dev/full-volumes";

export interface VolumeFill {
  /** The limit of which it uses the larger share. */
  readonly resource: "bytes" | "files";
  readonly percent: number;
}

/** @param fills by the uid of the PersistentVolume */
export function formatVolumeFills(fills: ReadonlyMap<string, VolumeFill>): string {
  return [...fills]
    .map(([uid, { resource, percent }]) => `${uid} ${resource} ${percent}`)
    .toSorted()
    .join("\n");
}

/** The node is not trusted, so a line of another form is ignored. */
export function volumeFillOf(node: Node | undefined, { metadata }: PersistentVolume): VolumeFill | undefined {
  const lines = node?.metadata?.annotations?.[fullVolumesAnnotation]?.split("\n") ?? [];
  const line = lines.find((candidate) => candidate.startsWith(`${metadata?.uid} `));
  const [, resource, percent] = /^\S+ (bytes|files) (\d{1,3})$/.exec(line ?? "") ?? [];
  return resource === "bytes" || resource === "files" ? { resource, percent: Number(percent) } : undefined;
}
