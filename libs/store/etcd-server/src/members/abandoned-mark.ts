// `abandoned.json` keeps a member from starting again once its log is known to be reverted or diverged. The evidence
// came from a peer, which may be down at the next start.
import type { Platform, WithPlatform } from "@triarch/platform";
import { memberDataDir } from "../server/data-dir.ts";
import { writeMarkFile } from "../server/mark-file.ts";

export interface AbandonedMark {
  readonly cause: "reverted" | "diverged";
  /** The name of the member that had the evidence. */
  readonly witness: string;
}

/** Synchronous. A damaged mark is still a mark. */
export function readAbandonedMark(dataDir: string, { platform }: WithPlatform): AbandonedMark | undefined {
  const { abandonedMark } = memberDataDir(dataDir);
  if (!platform.files.existsSync(abandonedMark)) return undefined;
  try {
    const { cause, witness } = JSON.parse(platform.files.readFileSync(abandonedMark, "utf8")) as Partial<AbandonedMark>;
    return { cause: cause === "diverged" ? cause : "reverted", witness: witness ?? unknownWitness };
  } catch {
    return { cause: "reverted", witness: unknownWitness };
  }
}

export const unknownWitness = "another member";

export function writeAbandonedMark(platform: Platform, dataDir: string, mark: AbandonedMark): Promise<void> {
  return writeMarkFile(platform, memberDataDir(dataDir).abandonedMark, { formatVersion: 1, ...mark });
}

/** Completes the sentence "the store ...". */
export function describeAbandoned({ cause, witness }: AbandonedMark): string {
  return cause === "reverted"
    ? `was reverted to an earlier state than ${witness} has seen`
    : `has another history than that of ${witness}`;
}

export function abandonedError(dataDir: string, mark: AbandonedMark, cause?: Error): Error {
  return new Error(
    `the store in ${dataDir} ${describeAbandoned(mark)}, and must not vote again; ` +
      "replace this member, or run `triarch recover` if the others have no quorum",
    { cause },
  );
}
