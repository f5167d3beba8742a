// The folders of one volume.
//
//                       pooled                      plain
//   the pods' path      ROOT/VOLUME, a link         ROOT/VOLUME
//   data                ROOT/.pool/volumes/ID/data  the same
//   work                ROOT/.pool/volumes/ID       ROOT/.work/VOLUME
//
// `work` is private to root. It has points/TIME/, capture/, staged/, verify/, replaced/TIME/, restic/ and the record `restored`.
// For standbys it has the record `holding`, and sent/NODE/ on the holder, or incoming/ and pending/ on the standby's node.
import { basename, dirname, join } from "node:path";
import { pooledLinkOf, switchMarkOf } from "@triarch/apimachinery";
import { confinedNames } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { runProgram, script } from "../programs/program.ts";
import { inBackground } from "../programs/sandbox.ts";

export interface Home {
  readonly kind: "pooled" | "plain";
  readonly root: string;
  readonly path: string;
  readonly data: string;
  readonly work: string;
}

export function plainHome(root: string, volumeName: string): Home {
  const path = confinedNames(root, volumeName);
  return { kind: "plain", root, path, data: path, work: confinedNames(root, ".work", volumeName) };
}

export function pooledHome(root: string, volumeName: string, homeName: string): Home {
  const data = join(root, pooledLinkOf(homeName));
  return { kind: "pooled", root, path: confinedNames(root, volumeName), data, work: dirname(data) };
}

/** The times in the names of `points` or `replaced`, newest first. */
export async function timesIn(platform: Platform, folder: string, signal: AbortSignal): Promise<readonly number[]> {
  const command = script('[ ! -e "$1" ] || ls -1 -- "$1"', folder);
  const names = (await runProgram(platform, command, { signal, purpose: `list ${folder}` })).split("\n");
  return names.flatMap((name) => (/^\d+$/.test(name) ? [Number(name)] : [])).sort((left, right) => right - left);
}

/** It loses its name first, so a partly removed point is never used. A full pool may not allow that. */
export async function discard(platform: Platform, folder: string, signal: AbortSignal): Promise<void> {
  const text = `
    rm -rf --one-file-system -- "$2"
    if [ -e "$1" ] && ! mv -T -- "$1" "$2"; then set -- "$1" "$1"; rm -f -- "$1/stamps"; fi
    rm -rf --one-file-system -- "$2"
    # What a power cut has left of other removals. One of them may be in flight.
    rm -rf --one-file-system -- "\${1%/*}"/.removing-* 2>/dev/null || true`;
  const command = inBackground(
    script(text, folder, join(dirname(folder), `.removing-${basename(folder).slice(-200)}`)),
  );
  await runProgram(platform, command, { signal, purpose: `remove ${folder}` });
}

/**
 * Removes what work that was killed has left, which can be as large as the volume. No work on the volume may be in flight.
 * A switch that has begun still needs its staged files.
 */
export async function removeLeftovers(
  platform: Platform,
  { root, path, work }: Home,
  signal: AbortSignal,
): Promise<void> {
  const text = `
    rm -rf --one-file-system -- "$1"/{capture,verify} "$1"/{.,points,replaced}/.removing-*
    [ -e "$2" ] || rm -rf --one-file-system -- "$1/staged"`;
  const command = inBackground(script(text, work, switchMarkOf(root, basename(path))));
  await runProgram(platform, command, { signal, purpose: `tidy ${work}` });
}

/** Makes a volume whose files are whole visible to its pods, in one step. A link that leads nowhere is replaced. */
export async function publish(
  platform: Platform,
  { kind, root, path, data }: Home,
  signal: AbortSignal,
): Promise<void> {
  if (kind === "plain") return;
  const text = 'sync -f -- "$3"; ln -sfT -- "$4" "$1/.link-$$"; mv -T -- "$1/.link-$$" "$2"; sync -- "$1" "$1/.."';
  const command = script(text, root, path, data, data.slice(root.length + 1));
  await runProgram(platform, command, { signal, purpose: "link the volume" });
}

/** Creates the empty root of a pooled volume, which any user may write to. Idempotent. */
export async function createData(platform: Platform, { data }: Home, signal: AbortSignal): Promise<void> {
  const command = script('umask 077; mkdir -p -- "$1"; chmod 777 -- "$1"', data);
  await runProgram(platform, command, { signal, purpose: "create the volume" });
}
