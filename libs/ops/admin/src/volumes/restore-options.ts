// The options of `triarch volume restore`, and what its three destinations share.
import { resolve } from "node:path";
import { volumePathOf } from "@triarch/apimachinery";
import type { BalancedKubeClient } from "@triarch/client";
import type { Platform } from "@triarch/platform";
import { parseTime, systemNow } from "@triarch/recovery";
import { usageError, type Progress } from "@triarch/reporting";
import { parseClaimName, parseNewClaimName, parseOwnerName, type ClaimName } from "./claim-lookup.ts";
import { commandDigest } from "./restore-request.ts";

/** As typed. The command line rejects those that exclude each other. */
export interface VolumeRestoreOptions {
  /** Default: the newest copy. */
  readonly toTime?: string | undefined;
  readonly path?: string | undefined;
  readonly toClaim?: string | undefined;
  readonly toDir?: string | undefined;
  readonly fromDir?: string | undefined;
  readonly node?: string | undefined;
  readonly undo?: boolean | undefined;
  readonly setAside?: boolean | undefined;
}

export interface RestoreIntent {
  /** With `setAside`, it may name a PersistentVolume. */
  readonly claim: ClaimName;
  readonly asOfMs: number | undefined;
  /** Undefined: the whole volume. */
  readonly path: string | undefined;
  readonly toClaim: ClaimName | undefined;
  /** Absolute. */
  readonly toDir: string | undefined;
  readonly fromDir: string | undefined;
  readonly node: string | undefined;
  readonly undo: boolean;
  /** The source is files that a node has set aside. */
  readonly setAside?: true;
  /** The same for a command that is repeated, also with a time such as "10m ago". */
  readonly digest: string;
}

export interface RestoreContext {
  readonly platform: Platform;
  readonly client: BalancedKubeClient;
  readonly progress: Progress;
  /** Says what is about to be done. */
  readonly announce: (text: string) => void;
  /** Called after `announce`, if files that exist would be replaced. @throws OperationError "notConfirmed" */
  readonly confirm: () => Promise<void>;
  readonly signal: AbortSignal;
}

export interface VolumeRestoreOutcome {
  /** The claim that has the files, unless `directory` has them. */
  readonly claim: string;
  readonly path?: string | undefined;
  /** `survived`: the volume's directory came back by itself, and nothing was changed. */
  readonly state: "done" | "survived";
  /** The time that the files are of. Absent for an upload. */
  readonly ofMs?: number | undefined;
  readonly directory?: string;
  /** The command that brings back what was replaced. */
  readonly undo?: string | undefined;
}

/** @throws OperationError "usage" */
export function parseRestoreOptions(
  platform: Platform,
  typed: string,
  options: VolumeRestoreOptions,
  note: (text: string) => void,
): RestoreIntent {
  // An unset shell variable must not turn the restore of one file into that of the whole volume, in place.
  for (const flag of ["toTime", "path", "toClaim", "toDir", "fromDir", "node"] as const)
    if (options[flag]?.trim() === "")
      throw usageError(`--${flag.replace(/[A-Z]/, (letter) => `-${letter.toLowerCase()}`)} is empty`);
  if (options.setAside === true && (options.toDir ?? options.toClaim) === undefined)
    throw usageError("--set-aside does not replace the claim's present files", "add --to-dir DIR or --to-claim NAME");
  const claim = options.setAside === true ? parseOwnerName(typed) : parseClaimName(typed);
  const time = options.toTime === undefined ? undefined : parseTime(options.toTime, systemNow({ platform }));
  if (time?.assumption !== undefined) note(time.assumption);
  const path = volumePathOf(options.path ?? "");
  if (path === undefined)
    throw usageError(`the path ${JSON.stringify(options.path)} has ".."`, "write it from the volume's root");
  // A shell leaves the tilde of `--to-dir=~/x` as it is.
  const absolute = (given: string | undefined) =>
    given && (/^~(\/|$)/.test(given) ? resolve(platform.os.homedir(), `.${given.slice(1)}`) : resolve(given));
  const parsed = {
    claim,
    path: path || undefined,
    toClaim: options.toClaim === undefined ? undefined : parseNewClaimName(options.toClaim, claim.namespace),
    toDir: absolute(options.toDir),
    fromDir: absolute(options.fromDir),
    node: options.node?.trim(),
    undo: options.undo === true,
    ...(options.setAside === true && { setAside: true as const }),
  };
  return { ...parsed, asOfMs: time?.atMs, digest: commandDigest([parsed, options.toTime]) };
}

export function subjectOf({ path, claim }: RestoreIntent): string {
  return path === undefined ? `the files of ${claim.key}` : `${JSON.stringify(path)} of ${claim.key}`;
}
